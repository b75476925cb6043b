/**
 * One shell makes a series of commits while a member dies during one of them. The result that the shell reports for
 * each commit is compared with what all members have afterwards.
 */
import { expect, test } from 'vitest';
import type { Lab, NodeStatus } from '../lab/cluster.ts';
import { sleep, until } from '../lab/command.ts';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster, web } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'];
/** The number of commits per shell. The fault follows one of the first. */
const COMMITS = 6;

const faults = {
  /** Kills only the daemon; the machine keeps running. */
  killed: (lab: Lab, victim: string) => lab.signalDaemon(victim, 'KILL'),
  paused: (lab: Lab, victim: string) => lab.signalDaemon(victim, 'STOP'),
  cutOff: (lab: Lab, victim: string) => lab.network.cut(victim),
  off: (lab: Lab, victim: string) => lab.powerOff(victim),
} as const;

interface Trial {
  readonly fault: keyof typeof faults;
  /** The DC, the node that the shell is connected to, or the third node. */
  readonly victim: 'dc' | 'asked' | 'other';
  /** The fault is injected after this many commits. A commit takes 10 to 30 ms. */
  readonly afterCommits: number;
  readonly delayMs: number;
}

/** Every fault on every kind of victim. `SYSTOLE_TRIALS=N` adds trials with different timing. */
const trials: readonly Trial[] = Array.from({ length: Number(process.env['SYSTOLE_TRIALS'] ?? 12) }, (_, index) => ({
  fault: (['killed', 'paused', 'cutOff', 'off'] as const)[index % 4] ?? 'off',
  victim: (['dc', 'asked', 'other'] as const)[index % 3] ?? 'dc',
  afterCommits: 1 + (index % 3),
  delayMs: (index * 7) % 31,
}));

test(
  'a commit is on all nodes or on none, and the shell reports which, whichever node dies during it',
  { ...skipIf(notHere), timeout: 900_000 },
  async () => {
    await using cluster = await openCluster(web);
    const { lab } = cluster;
    await cluster.runsOn('www');
    let acknowledged = 0;
    for (const [index, trial] of trials.entries()) {
      const { dc = '' } = await lab.settled(nodes);
      const others = nodes.filter((node) => node !== dc);
      const asked = trial.victim === 'dc' || index % 2 === 0 ? (others[index % 2] ?? '') : dc;
      const third = nodes.find((node) => node !== asked && node !== dc) ?? '';
      const victim = { dc, asked, other: third }[trial.victim];
      const about = `trial ${index}: ${victim} (dc ${dc}, asked ${asked}) ${trial.fault}`;

      const said = await commitUntil(lab, asked, `t${index}`, trial.afterCommits, async () => {
        await sleep(trial.delayMs);
        await faults[trial.fault](lab, victim);
      });
      await recover(lab, victim);
      acknowledged += said.committed;
      if (process.env['SYSTOLE_TRIALS'] !== undefined)
        console.log(about, said.committed, said.code, said.text.replaceAll(/warning.*\n +→.*\n/g, ''));
      await expectTruth(lab, `t${index}`, said, about);
    }
    expect(acknowledged).toBeGreaterThanOrEqual(20);
  },
);

interface Said {
  /** The number of acknowledged commits. */
  readonly committed: number;
  /** The shell's exit status, or undefined if it died with its machine. */
  readonly code: number | undefined;
  readonly text: string;
}

/** Runs the commits in one shell, and calls `strike` after the first `after` of them. */
async function commitUntil(
  lab: Lab,
  node: string,
  prefix: string,
  after: number,
  strike: () => Promise<void>,
): Promise<Said> {
  const commits = Array.from({ length: COMMITS }, (_, number) => {
    const id = `${prefix}c${number}`;
    const primitive = (name: string): string =>
      `primitive ${name} ocf:systole:dummy op monitor interval=60s timeout=20s meta target-role=Stopped`;
    return `${primitive(`${id}a`)}\n${primitive(`${id}b`)}\norder ${id} ${id}a ${id}b\ncommit\n`;
  });
  const file = await lab.file(`${prefix}.crm`, `configure\n${commits.join('')}`);
  const lines: string[] = [];
  let committed = 0;
  const shell = lab.startSystole(node, ['--file', file], (line) => {
    lines.push(line);
    if (line.startsWith('committed')) committed += 1;
  });
  let code: number | null | undefined;
  void shell.ended.then((end) => (code = end.code));
  await until('the first commits are made', () => committed >= after || code !== undefined, 60_000, 1);
  await strike();
  await until('the shell knows what became of its commit', () => code !== undefined, 90_000);
  return { committed, code: code === null || (code ?? 0) > 128 ? undefined : code, text: lines.join('\n') };
}

/** Waits until the victim has rejoined. A fenced node is rebooted by the power switch; any other is repaired here. */
async function recover(lab: Lab, victim: string): Promise<void> {
  await lab.until(
    `${victim} is back`,
    async () => {
      const status: NodeStatus | undefined = await lab.status(nodes.find((node) => node !== victim) ?? '');
      const isIn = status?.nodes.some(({ name, state }) => name === victim && state === 'online') === true;
      return isIn && (await lab.status(victim))?.quorate === true;
    },
    90_000,
    200,
  );
  await lab.settled(nodes);
}

async function expectTruth(lab: Lab, prefix: string, { committed, code, text }: Said, about: string): Promise<void> {
  const all = await Promise.all(
    nodes.map(async (node) => {
      const { cib } = await lab.ask<{ readonly cib: { readonly configuration: object } }>(node, 'GET', '/v1/cib');
      return JSON.stringify(cib.configuration);
    }),
  );
  expect(new Set(all).size, `${about}: all nodes have the same configuration`).toBe(1);
  const [configuration = ''] = all;
  for (let number = 0; number < COMMITS; number += 1) {
    const id = `${prefix}c${number}`;
    const parts = [`${id}a`, `${id}b`, id].map((name) => configuration.includes(`"id":"${name}"`));
    expect(new Set(parts).size, `${about}: ${id} is there as a whole or not at all`).toBe(1);
    const isThere = parts[0];
    if (number < committed) expect(isThere, `${about}: ${id} was acknowledged; ${text}`).toBe(true);
    // The commit in flight may have either outcome if the shell died with its machine, or reported an unknown outcome.
    else if (number > committed || (code !== undefined && code !== 6))
      expect(isThere, `${about}: ${id} was not acknowledged (${code}); ${text}`).toBe(false);
  }
  if (committed === COMMITS) expect(code, about).toBe(0);
  else if (code !== undefined) {
    expect([1, 5, 6, 7], `${about}: ${text}`).toContain(code);
    expect(text, about).toMatch(
      /nothing was changed|cannot be changed|was not applied|unknown whether|cannot connect to the daemon|read-only request/,
    );
  }
}
