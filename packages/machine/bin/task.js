#!/usr/bin/env -S node --
// Starts the program that runs the daemon's tasks from its sources; see ../../cli/bin/launch.js.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/task.ts');
