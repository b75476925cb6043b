#!/usr/bin/env -S node --
// Runs the shell from source.
import './require-node.js';
import './compile-cache.js';
import { launch } from './launch.js';

await launch(import.meta.url, '../src/main.ts');
