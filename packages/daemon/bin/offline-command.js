#!/usr/bin/env -S node --
// Starts the program for work on CIB files from its sources; see ../../cli/bin/launch.js.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/offline-command.ts');
