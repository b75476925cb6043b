/**
 * Measures the health checker of a large director beside keepalived's, in one guest with IPVS: its CPU time, and how long
 * a dead host stays in the table. Systole runs the import of keepalived's configuration.
 *
 *   npm run bench -- lvs-checks [--only shared,distinct,large]
 *
 * Requires root, User-Mode Linux and keepalived.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Report } from '../../packages/takeover/src/import/report.ts';
import { preprocess } from '../../packages/takeover/src/import/keepalived/preprocess.ts';
import { Directive, parse } from '../../packages/takeover/src/import/keepalived/syntax.ts';
import { readVirtualServers } from '../../packages/takeover/src/import/keepalived/virtual-servers.ts';
import { chosen, median, spread } from '../lab/figures.ts';
import { startGuest } from '../lab/guest/guest.ts';
import type { Figures, Layout } from './lvs-checks/guest.ts';

const layouts: Readonly<Record<string, Layout & { readonly title: string }>> = {
  shared: { title: '50 services on the same 10 hosts', services: 50, isShared: true, everyS: 3, deaths: 5 },
  distinct: { title: '500 different servers', services: 50, isShared: false, everyS: 4, deaths: 0 },
  large: { title: '5000 different servers', services: 500, isShared: false, everyS: 40, deaths: 0 },
};

function configurationOf({ services, isShared, everyS }: Layout): string {
  const check = 'HTTP_GET {\nretry 0\nurl {\npath /\n}\n}';
  return Array.from({ length: services }, (_, index) => {
    const net = `${index >> 8}.${index & 0xff}`;
    const servers = Array.from(
      { length: 10 },
      (_server, host) => `real_server 127.${isShared ? '0.0' : net}.${host + 11} 8080 {\n${check}\n}`,
    );
    return `virtual_server 10.${net}.1 80 {\nprotocol TCP\nlb_kind NAT\ndelay_loop ${everyS}\n${servers.join('\n')}\n}\n`;
  }).join('');
}

/** All services in one ruleset, as they would be in a file. */
function rulesOf(text: string): string {
  const report = new Report();
  const root = parse('bench', preprocess('bench', 'n1', { read: () => text, glob: () => [] }, report), report);
  return (
    readVirtualServers({ root, globals: new Directive(root, [], report) })
      ?.services.flat()
      .join('\n') ?? ''
  );
}

export async function run(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({ args: [...args], options: { only: { type: 'string' } } });
  const directory = mkdtempSync(join(tmpdir(), 'systole-bench-'));
  using cleanup = new DisposableStack();
  cleanup.defer(() => rmSync(directory, { recursive: true }));
  const selected = chosen(layouts, values.only);
  for (const [name, layout] of selected) {
    writeFileSync(join(directory, `${name}.conf`), configurationOf(layout));
    writeFileSync(join(directory, `${name}.rules`), rulesOf(configurationOf(layout)));
  }
  await using guest = startGuest(['test/bench/lvs-checks/guest.ts', directory, JSON.stringify(selected)], {
    seconds: 900,
    // The guest's program runs at real-time priority. While it waited for V8's helper threads, it would starve the checker too.
    nodeOptions: ['--single-threaded'],
  });
  for (const [name, { title, everyS }] of selected) {
    const [own, peer] = (await guest.found(name)) as [Figures, Figures];
    const line = (label: string, pick: (figures: Figures) => readonly number[], digits = 0): void => {
      if (pick(own).length === 0) return;
      const ratio = (median(pick(own)) / median(pick(peer))).toFixed(2);
      console.log(
        `  ${label}: Systole ${spread(pick(own), digits)}; keepalived ${spread(pick(peer), digits)}; ratio ${ratio}`,
      );
    };
    console.log(`${title}, checked every ${everyS} s`);
    line('CPU in % of a core', ({ cpuPercent }) => [cpuPercent], 1);
    line('CPU time per check in ms', ({ cpuPercent, requestsPerS }) => [(10 * cpuPercent) / requestsPerS], 2);
    line('requests per second', ({ requestsPerS }) => [requestsPerS]);
    line("ms from a host's first failed check until it is out of all services", ({ fromFirstMs }) => fromFirstMs);
    line('the same from its last failed check', ({ fromLastMs }) => fromLastMs);
  }
}
