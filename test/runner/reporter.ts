import { relative } from 'node:path';
import type { TestEvent } from 'node:test/reporters';
import { inspect } from 'node:util';

/* The reporter of each test process. It tells the runner what happens, in lines of JSON. */

/** What happened to one test. */
export interface TestNews {
  readonly test: 'queued' | 'started' | 'ended' | 'passed' | 'failed' | 'skipped' | 'noted';
  readonly name: string;
  /** Where the test is declared, and why it failed. */
  readonly detail?: string;
  /** How long a test that passed has run. */
  readonly ms?: number;
}

/** Begins the name of the check that follows each file. It counts as a test only if it fails. */
export const END_OF_FILE = 'the whole of test file ';

export function lineOf(news: TestNews): string {
  return `\n${JSON.stringify(news)}\n`;
}

function newsOf(event: TestEvent): TestNews | null {
  if (event.type === 'test:enqueue') return { test: 'queued', name: event.data.name };
  if (event.type === 'test:dequeue') return { test: 'started', name: event.data.name };
  if (event.type === 'test:complete') return { test: 'ended', name: event.data.name };
  if (event.type === 'test:diagnostic') return { test: 'noted', name: event.data.message };
  if (event.type === 'test:pass') {
    const { name, skip = false, details } = event.data;
    if (details.type === 'suite' || name.startsWith(END_OF_FILE)) return null;
    return skip === false
      ? { test: 'passed', name, ms: details.duration_ms }
      : { test: 'skipped', name };
  }
  if (event.type !== 'test:fail') return null;
  const { name, file = '', details } = event.data;
  const error: Error & { failureType?: string } = details.error;
  if (details.type === 'suite' && error.failureType === 'subtestsFailed') return null;
  const source = relative('.', file.replace(/^file:\/\//, ''));
  return { test: 'failed', name, detail: `${source}\n${inspect(error.cause ?? error)}` };
}

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const event of events) {
    const news = newsOf(event);
    if (news !== null) yield lineOf(news);
  }
}
