/*
 * Entry point for the rest of src/: the public API plus the functions that the CLI needs.
 */

export * from './public.ts';

export { always, sourcesIn, written } from './env.ts';
export { openEtcd } from './etcd-urls.ts';
export { maySecretBeIn, namesSeeds, portMistake, splitSeeds } from './written-seeds.ts';
