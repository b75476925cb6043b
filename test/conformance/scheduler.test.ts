/** Runs the policy engine against 600 cases of Pacemaker's regression suite, and every plan through the plan checker. */
import { type Cib, importCib } from '@systole/cib';
import { simulateResult } from '@systole/pe';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { checkPlan } from '../../packages/simulator/src/plan-check/check-plan.ts';
import { skipIf } from '../support/needs.ts';
import { shared, sharedMissing } from '../support/repository.ts';
import { schedule, simulate } from '../support/engine.ts';

const suite = join(shared, 'scheduler-suite');
const missing = sharedMissing('scheduler-suite/cases.json');

/** The suite's levels: status before, real actions, their order, summary, status after. */
const levels = ['U', 'A', 'B', 'S', 'T'] as const;

/**
 * Level D compares every field of an action. These fields mean nothing to agents or operators. `systole_replica` tells
 * the executor which replica a container belongs to.
 */
const internalField = /: (?:priority|instance_key|meta\.systole_replica) /u;

/** Every case that differs, with the levels at which it does. `inputs` stands for what agents receive. */
const knownDifferences: Readonly<Record<string, string>> = {
  // A running resource never moves merely because connections to remote nodes have changed the load of the members.
  'remote-startup': 'A B S T',
  'remote-fence-unclean': 'A B S T',
  'remote-move': 'A B S T',
  'remote-partial-migrate': 'A B S T',
  'rsc-discovery-per-node': 'A B S T',
  // The same, and also the next two reasons.
  'cancel-behind-moving-remote': 'A B S T',
  // Pacemaker does not enforce a configured order on a bundle that contains a primitive. Systole does.
  'bundle-order-startup': 'B',
  'bundle-order-partial-start': 'B',
  'bundle-order-partial-start-2': 'B',
  'bundle-order-partial-stop': 'B',
  // A replica is reached through a socket on its host, so its connection gets no node unless its container does. No start
  // is then listed as blocked, no monitor is cancelled for it, and it adds no load that would decide other ties.
  'colocation-influence': 'S',
  'notifs-for-unrunnable': 'S',
  'notify-behind-stopping-remote': 'A B S',
  'route-remote-notify': 'A B S T',
  'utilization-complex': 'A B S T',
  // For the same reason, a bundle that contains a primitive runs only on members, not on remote nodes.
  'bundle-nested-colocation': 'A B S T',
  'bundle-probe-remotes': 'A B S T',
  'bundle-connection-with-container': 'A B S T',
  'nested-remote-recovery': 'A B S T',
  // A node whose connection is about to be restarted is probed first, so that whatever runs there is stopped gracefully.
  'bundle-replicas-change': 'B',
  // A connection does not wait for the fencing of another guest, which may itself need that connection.
  'whitebox-unexpectedly-running': 'B',
  // A node shuts down only after its probes, which may find something to stop.
  'params-2': 'B',
  'promoted-9': 'B',
  '662': 'B',
  // Members that all shut down stay until the last resource has stopped, so that no watchdog resets a node without quorum.
  'migrate-shutdown': 'B',
  inc12: 'B',
  // Systole also probes a guest that migrates live, because its resources keep running.
  'whitebox-migrate1': 'A B',
  // A promotion waits for all probes of its clone, because any of them may find a promoted instance.
  'promoted-4': 'B',
  // A monitor for the promoted role is cancelled on an unpromoted instance, whatever result it expects.
  on_fail_demote4: 'A B',
  // Changed parameters are compared with the result of a start, not while the start is still in progress.
  'params-3': 'A B S',
  // An expired shutdown lock is ignored instead of deleted. The history is replaced when the node returns.
  'shutdown-lock-expiration': 'A B',
  // Storage that is ordered before a virtual machine stops only after the machine has migrated, even if the order is optional.
  'migrate-stop': 'B',
  'migrate-5': 'B',
  'novell-252693': 'B',
  // A database would have no primary, because the resource that its promoted role needs is on the wrong node. Systole moves it.
  'bug-cl-5213': 'A B S T',
  // Pacemaker migrates a group before its mandatory prerequisite has moved. Systole stops and starts the group.
  'group-dependents': 'A B S',
  // Systole does not notify a clone of stops on nodes that cannot be fenced, because they do not happen.
  'bug-cl-5212': 'A B',
  // In a ring of migrations, more of them wait for free capacity.
  'load-stopped-loop-2': 'B',
  // Systole also stops the target of a failed migration.
  'migrate-fail-7': 'U A B S',
  // The actions are the same, but Pacemaker's simulation then shows two moved instances on both nodes.
  inc6: 'T',
  // Only the display differs: a second failed stop on a node that is being fenced is shown as failed.
  'stonith-0': 'U S',
  // Only the display afterwards differs: a fenced remote node is clean, and a stopped machine is not failed.
  'order-expired-failure': 'T',
  'year-2038': 'T',
  'bug-cl-5247': 'T',
};

interface Case {
  readonly name: string;
  readonly at: string;
}

interface Scorer {
  readonly compare: (
    expected: unknown,
    result: unknown,
  ) => Record<(typeof levels)[number] | 'D', { readonly ok: boolean; readonly fields?: readonly string[] }>;
}

const readJson = (path: string): unknown => JSON.parse(readFileSync(join(suite, path), 'utf8'));

const readCases = (): readonly Case[] => (readJson('cases.json') as { readonly cases: readonly Case[] }).cases;

function readCib(name: string): Cib {
  const imported = importCib(readFileSync(join(suite, 'xml', `${name}.xml`), 'utf8'));
  if (!imported.ok) throw new Error(`${name}: ${imported.error.message}`);
  return imported.value.cib;
}

describe("Pacemaker's 600 cases", skipIf(missing), () => {
  it('are decided safely, and as Pacemaker decides them except for the listed differences', async () => {
    const { compare } = (await import(pathToFileURL(join(suite, 'score.mjs')).href)) as Scorer;
    const differences: Record<string, string> = {};
    for (const { name, at } of readCases()) {
      const cib = readCib(name);
      const { decision, before, after } = simulate(cib, { now: Date.parse(at), mayBeMasked: true });
      expect.soft(checkPlan(cib, decision), name).toEqual([]);
      const outcome = compare(readJson(`expected/${name}.json`), simulateResult(decision, before, after));
      const failed: string[] = levels.filter((level) => !outcome[level].ok);
      if (outcome.D.fields?.some((text) => !internalField.test(text)) === true) failed.push('inputs');
      if (failed.length > 0) differences[name] = failed.join(' ');
    }
    expect(differences).toEqual(knownDifferences);
  });

  it('give byte-identical results when run twice', () => {
    for (const { name, at } of readCases().filter((_, index) => index % 20 === 0)) {
      const cib = readCib(name);
      const decide = (): string => JSON.stringify(schedule(cib, { now: Date.parse(at) }).transition);
      expect(decide(), name).toBe(decide());
    }
  });
});
