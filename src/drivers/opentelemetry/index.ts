/*
 * `networkdb/opentelemetry`: spans for calls, messages and flushes, in traces that cross members.
 */

export { contextOf, instrument } from './instrument.ts';
