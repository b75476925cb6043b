/**
 * The demo for systems without namespaces: three daemons on loopback, and a service that is only a state file. It shows the
 * cluster's side of a failover: detection, fencing, and the start on another node.
 */
import type { LogLine } from '../../test/lab/cluster.ts';
import { breakdown } from './breakdown.ts';
import { LoopbackCluster } from './loopback-cluster.ts';
import { Narrator } from './narrator.ts';
import { choosePrograms } from './programs.ts';

const configuration = `
primitive service ocf:systole:dummy op monitor interval=5s
rsc_defaults resource-stickiness=100
`;

export async function loopbackDemo(): Promise<number> {
  const narrator = new Narrator();
  const log: LogLine[] = [];
  narrator.heading('Starting three daemons on loopback');
  const cluster = await LoopbackCluster.create({
    programs: choosePrograms(narrator),
    onProgress: (text) => narrator.print(text),
    onLog: (line) => {
      log.push(line);
      narrator.logLine(line);
    },
  });
  try {
    await cluster.start(configuration);
    const first = await cluster.nodeOf('service');
    narrator.print(`the service is running on ${first}`);

    narrator.heading(`Killing the daemon of ${first}`);
    narrator.resetClock();
    const fault = Date.now();
    await cluster.powerOff(first);
    const second = await cluster.nodeOf('service', first);
    const started = log.findLast((line) => line.event === 'operation.done' && line['operation'] === 'start');
    narrator.heading(`The service is running on ${second}`);
    const phases = breakdown({ log, fault, back: started?.time ?? Date.now(), resource: 'service' });
    for (const { name, ms } of phases) narrator.print(`${String(ms).padStart(5)} ms  ${name}`);
    process.stdout.write(`\n${(await cluster.systole(second, 'status')).trimEnd()}\n\n`);
    return 0;
  } finally {
    await cluster.close();
  }
}
