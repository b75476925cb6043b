/** Warns of the migrations of a deploy that were interrupted. */
import type { StatusReport } from '@systole/api';
import { type Cib, describeInterruptedOnce, interruptedOnceIn } from '@systole/cib';
import { printable } from '@systole/kernel';

export const interruptedMigrations = (cib: Cib): StatusReport['messages'] =>
  interruptedOnceIn(cib).map((one) => ({ level: 'warning', text: printable(describeInterruptedOnce(one)) }));
