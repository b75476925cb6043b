#!/usr/bin/env -S node --
// Runs the shell from source. The sources require Node.js 24; an older version delegates to the one in node_modules.
import './compile-cache.js';
import { launch } from './launch.js';

await launch(import.meta.url, '../src/main.ts');
