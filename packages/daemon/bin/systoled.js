#!/usr/bin/env -S MALLOC_TRIM_THRESHOLD_=131072 UV_THREADPOOL_SIZE=32 node --single-threaded --no-node-snapshot --expose-gc --no-memory-reducer --max-semi-space-size=2 --heap-growing-percent=15 --invocation-count-for-turbofan=30000 --
// Starts the daemon from source; see ../../cli/bin/launch.js. The build copies the settings above into the installed launcher.
// ../src/host/runtime/settings.ts gives their reasons.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/main.ts');
