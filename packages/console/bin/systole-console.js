#!/usr/bin/env -S node --
// Starts the process that speaks to the network from its sources; see ../../cli/bin/launch.js.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/main.ts');
