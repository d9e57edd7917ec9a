const { expect, test } = require('@jest/globals');

const { share } = require('./service.js');

test('two nodes share a value', async () => {
  expect(await share()).toEqual(['shared', 'StateError']);
}, 180_000);
