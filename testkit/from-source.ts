import { enableCompileCache, registerHooks } from 'node:module';
import { join } from 'node:path';

import { sourceOf } from './entry-points.ts';

/*
 * Import this first to run the checkout without a build. The examples import the package by its name, which then means
 * the sources. Node also keeps each module once it has stripped the types, for this process and those that it starts.
 */

process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, '..', '.scratch', 'compile-cache');
enableCompileCache(process.env['NODE_COMPILE_CACHE']);

registerHooks({
  resolve: (name, context, resolve) => resolve(sourceOf(name)?.href ?? name, context),
});
