#!/usr/bin/env -S node --
// Starts the executor of a remote node from its sources; see ../../cli/bin/launch.js.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/remote.ts');
