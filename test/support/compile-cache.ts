/**
 * Every worker loads most of the sources, and many tests start threads and programs that load them again. With this
 * cache, only the first strips their types and compiles them.
 */
import { enableCompileCache, flushCompileCache } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll } from 'vitest';
import { root } from './repository.ts';

const directory = join(root, 'node_modules', '.cache', 'compiled-tests');
enableCompileCache(directory);
process.env['NODE_COMPILE_CACHE'] = directory;
// Node.js writes the cache on exit, but workers are killed.
afterAll(() => flushCompileCache());
