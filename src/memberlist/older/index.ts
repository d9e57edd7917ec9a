/*
 * The one door to all that only Go nodes and earlier releases need. The rest of the membership layer never asks
 * which wire is in use or which version a peer speaks.
 */

export { watchKeyWear } from './key-wear.ts';
export { readVersion1, sealForVersion1, sendsOnlyRotatedKeys, writeVersion1 } from './keys.ts';
