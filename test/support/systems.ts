import type { TestOptions } from 'node:test';

/** Options for a test that uses signals, file modes, symbolic links or a Unix shell. */
export const NEEDS_UNIX: TestOptions = { skip: process.platform === 'win32' && 'needs Unix' };

/** Options for a test that uses `/proc` or a device that only Linux has. */
export const NEEDS_LINUX: TestOptions = { skip: process.platform !== 'linux' && 'needs Linux' };
