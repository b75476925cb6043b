/** No daemon crashes, logs an internal error, or leaks memory, file descriptors or disk space. */
import { readdirSync, readFileSync } from 'node:fs';
import { tryRun } from '../../lab/command.ts';
import { STATE_DIRECTORY } from '../rig/disks.ts';
import type { DaemonExit } from '../rig/node.ts';
import type { Soak } from '../soak.ts';

/** Log events that no injected fault justifies. */
const internalErrors = /^(?:input\.rejected|schedule\.failed|message\.|messaging\.died|resource\.twice)/u;

/** Log events that only a bad state disk justifies: after a restart, such a disk may be behind what the node has seen. */
const diskErrors = /^(?:messaging\.problem|record\.(?:damaged|lost)|cib\.(?:lost|older))|diskIsOld/u;

const limits = { 'MB of memory': 400, 'open files': 120, 'MB of state': 48 };

function isExpected({ code, signal, received }: DaemonExit, hasBadDisk: boolean, isDrained: boolean): boolean {
  if (signal !== null) return received.has(signal); // a daemon that is still loading has no handler for SIGTERM
  // Status 1: a shutdown that could not be graceful, or a start on an unusable disk.
  return received.has('SIGTERM') || isDrained ? code === 0 || code === 1 : code === 1 && hasBadDisk;
}

export function watchDaemons({ cluster: { events }, allow, report }: Soak): void {
  events.on('output', (node, text) => {
    if (/^\s+at |Error|Warning/u.test(text)) report.violation('daemon-health', `${node} printed: ${text}`);
  });
  events.on('log', ({ node, level, event, msg }) => {
    const isInternal =
      internalErrors.test(event) || (!allow.hasBadDisk(node) && (level === 'fatal' || diskErrors.test(event)));
    if (isInternal) report.violation('daemon-health', `${node} logged ${event}: ${msg}`);
  });
  events.on('daemonExit', (node, exit) => {
    if (!isExpected(exit, allow.hasBadDisk(node), allow.isDrained(node)))
      report.violation('daemon-health', `the daemon of ${node} exited unexpectedly with ${exit.signal ?? exit.code}`);
    if (exit.code !== 0) allow.nodeFails(node);
  });
}

/** Call when the cluster has converged. */
export async function checkResourceUse({ cluster, report }: Soak): Promise<void> {
  for (const { name, daemonPid } of cluster.nodes) {
    const proc = `/proc/${daemonPid}`;
    const use: typeof limits = {
      'MB of memory': Number(/VmRSS:\s+(\d+)/u.exec(readFileSync(`${proc}/status`, 'utf8'))?.[1]) >> 10,
      'open files': readdirSync(`${proc}/fd`).length,
      'MB of state': Number.parseInt((await tryRun(['du', '-sm', `${proc}/root${STATE_DIRECTORY}`])).stdout, 10),
    };
    report.log(`${name} USES ${JSON.stringify(use)}`);
    for (const unit of Object.keys(limits) as (keyof typeof limits)[])
      if (use[unit] > limits[unit]) report.violation('daemon-health', `the daemon of ${name} has ${use[unit]} ${unit}`);
  }
}
