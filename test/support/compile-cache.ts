/** Every worker loads most of the sources. With this cache, only the first strips their types and compiles them. */
import { enableCompileCache, flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import { root } from './repository.ts';

enableCompileCache(join(root, 'node_modules', '.cache', 'compiled-tests'));
// Node.js writes the cache on exit, but workers are killed.
afterAll(() => flushCompileCache());
