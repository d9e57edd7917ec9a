/*
 * The entry point to everything that only Go nodes need. The rest of the membership layer does not ask which wire is in
 * use, or which version a peer speaks.
 */

export * from './go-wire.ts';
export { answersStreamPings, sendsNacks } from './peers.ts';
