/** The process of one job. `main.ts` starts it in a private mount namespace, so that its mounts disappear with it. */
import { run } from '../lab/command.ts';
import { Job } from './job.ts';
import type { JobOptions } from './options.ts';
import { Report } from './report.ts';

const [work = '', serialized = ''] = process.argv.slice(2);
const options = JSON.parse(serialized) as JobOptions;

let shouldStop = false;
process.on('message', () => (shouldStop = true));

// In memory, so that the only slow disks are the injected ones.
await run(['mount', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs', work]);
await new Job(options, work, new Report(options.logFile, (event) => process.send?.(event))).run(() => shouldStop);

// Exiting kills whatever a late reboot by the fence device has started. The callback runs after all events are sent.
process.send?.({ type: 'done' }, () => process.exit(0));
