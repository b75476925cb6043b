#!/usr/bin/env -S node --
// Starts the program that runs the daemon's tasks from its sources; see launch.js.
import { launch } from './launch.js';

await launch(import.meta.url, '../src/task.ts');
