#!/usr/bin/env -S UV_THREADPOOL_SIZE=32 node --single-threaded --no-node-snapshot --expose-gc --max-semi-space-size=2 --heap-growing-percent=15
// Starts the daemon from its sources; see ../../cli/bin/launch.js. Why with these options: rolldown.config.ts.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/main.ts');
