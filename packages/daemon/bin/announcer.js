#!/usr/bin/env -S node --
// Starts the program of the agent vip from its sources; see ../../cli/bin/launch.js.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/announcer.ts');
