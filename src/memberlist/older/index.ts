/*
 * The entry point to everything that only Go nodes and earlier releases need. The rest of the membership layer does not
 * ask which wire is in use, or which version a peer speaks.
 */

export * from './go-wire.ts';
export { answersStreamPings, ComparingPeers, sendsNacks } from './peers.ts';
