#!/usr/bin/env -S node --
// Starts the program that starts a replica of a bundle from its sources; see ../../cli/bin/launch.js.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/start-replica.ts');
