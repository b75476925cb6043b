#!/usr/bin/env -S MALLOC_TRIM_THRESHOLD_=131072 UV_THREADPOOL_SIZE=32 node --single-threaded --no-node-snapshot --expose-gc --no-memory-reducer --max-semi-space-size=2 --heap-growing-percent=15 --invocation-count-for-turbofan=30000
// Starts the daemon from source; see ../../cli/bin/launch.js. The build copies the settings above into the installed launcher.
//
// MALLOC_TRIM_THRESHOLD_  Otherwise glibc retains freed memory of twice the largest block's size: 3 MB after startup.
// UV_THREADPOOL_SIZE      Enough for every write that a hung state disk can block, plus all DNS lookups (../DESIGN.md).
// --single-threaded       The real-time messaging thread must not wait for V8's helper threads (linux/src/native/realtime.ts).
// --no-node-snapshot      A thread that starts from a snapshot uses 5 MB more.
// --expose-gc             Idle threads return memory (linux/src/system/free-memory.ts).
// --no-memory-reducer     V8 would repeat that work about 90 s later, for 2 MB. Its collections block each thread in turn.
// --max-semi-space-size, --heap-growing-percent
//                         By default V8 sizes each heap by the machine's memory: a young generation of 128 MB, and an old one
//                         that may grow fourfold between collections. These limits keep a DC with 1000 resources within the
//                         256 MB that its systemd unit reserves.
// --invocation-count-for-turbofan
//                         V8's top-tier compiler blocks the thread that needs it. At the default of 3000, it compiles code
//                         that runs too rarely to repay that, at a cost of 6 MB.
import { launch } from '../../cli/bin/launch.js';

await launch(import.meta.url, '../src/main.ts');
