import { expect, test, vi } from 'vitest';

import { simulateHour, talk } from './unhurried.js';

test('nodes and the simulator work under fake timers', { timeout: 180_000 }, async () => {
  if (process.env.FAKE_FIRST) vi.useFakeTimers();
  const [networkdb, simulator] = [await import('networkdb'), await import('networkdb/simulator')];
  vi.useFakeTimers();
  expect(await talk(networkdb)).toBe('42 42 42 hello shared');
  expect(await simulateHour(simulator)).toBe(2);
  expect(vi.getTimerCount()).toBe(0);
  vi.useRealTimers();
  expect(await talk(networkdb)).toBe('42 42 42 hello shared');
});
