const { expect, test } = require('@jest/globals');

const { simulateHour, talk } = require('./unhurried.js');

// Before the package is loaded, as with `fakeTimers.enableGlobally`.
jest.useFakeTimers();

test('nodes and the simulator work under fake timers', async () => {
  expect(await talk(require('networkdb'))).toBe('42 42 42 hello shared');
  expect(await simulateHour(require('networkdb/simulator'))).toBe(2);
  expect(jest.getTimerCount()).toBe(0);
}, 180_000);
