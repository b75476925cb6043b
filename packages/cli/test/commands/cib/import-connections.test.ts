import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lint } from '@systole/admission/lint/lint';
import type { Cib, Change } from '@systole/cib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { importCopy } from '../../../src/commands/cib/import.ts';
import type { Context } from '../../../src/shell/context.ts';
import { configured } from '../../support.ts';

const xml = `<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes/><resources>
  <primitive id="r1" class="ocf" provider="pacemaker" type="remote"/>
  <primitive id="web" class="ocf" provider="heartbeat" type="apache"/>
  <primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/>
  </resources><constraints><rsc_location id="l1" rsc="web" node="r1" score="INFINITY"/></constraints></configuration><status/></cib>`;

let directory = '';
let file = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-import-'));
  file = join(directory, 'cib.xml');
  writeFileSync(file, xml);
});
afterEach(() => rmSync(directory, { recursive: true }));

function terminal(options: { isForced?: boolean; answer?: string } = {}) {
  const live: Cib = {
    version: { adminEpoch: 0, epoch: 1, updates: 0 },
    header: {},
    configuration: configured(''),
    status: { nodes: [], tickets: [] },
  };
  const changes: Change[] = [];
  const asked: string[] = [];
  const remarks: string[] = [];
  const context = {
    options: { isForced: options.isForced === true },
    client: {
      cib: () => Promise.resolve(live),
      previewResilience: () => Promise.resolve({ lowered: [] }),
      status: () => Promise.resolve({ quorate: true }),
      change: (change: Change) => {
        changes.push(change);
        return Promise.resolve({ text: '0.2.0' });
      },
    },
    terminal: {
      isInteractive: options.answer !== undefined,
      ask: (question: string) => {
        asked.push(question);
        return Promise.resolve(options.answer);
      },
    },
    remark: (text: string) => remarks.push(text),
  } as unknown as Context;
  return { context, changes, asked, remarks };
}

test("an import asks to confirm that a remote node's resources are stopped before members start them", async () => {
  const yes = terminal({ answer: 'yes' });
  await importCopy(yes.context, [file]);
  expect(yes.asked).toEqual([
    'web may be running on r1 and will also be started on a member, because the cluster cannot probe that node without systole-remote. Is it stopped there?',
  ]);
  expect(yes.changes).toHaveLength(1);

  const no = terminal({ answer: 'no' });
  await importCopy(no.context, [file]);
  expect(no.changes).toEqual([]);
});

test('an import drops the facts that a cluster added for its policy engine', async () => {
  const fact =
    '<cluster_property_set id="systole-facts"><nvpair id="f" name="systole-connections" value="remote"/></cluster_property_set>';
  writeFileSync(file, xml.replace('<crm_config/>', `<crm_config>${fact}</crm_config>`));
  const { context, changes } = terminal({ isForced: true });
  await importCopy(context, [file]);
  expect(changes).toHaveLength(1);
  expect(JSON.stringify(changes)).not.toContain('systole-facts');
});

test('such an import is refused without a terminal, unless forced', async () => {
  const quiet = terminal();
  await expect(importCopy(quiet.context, [file])).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining('systole --force cib import') as string,
  });
  expect(quiet.changes).toEqual([]);

  const forced = terminal({ isForced: true });
  await importCopy(forced.context, [file]);
  expect(forced.changes).toHaveLength(1);
});

test('verify reports the limitations for nodes that are not members', () => {
  const texts = (script: string): readonly string[] =>
    lint(configured(script), Date.now()).flatMap(({ text }) =>
      /The cluster (?:runs|will not)/.test(text) ? [text] : [],
    );
  expect(texts('primitive r1 ocf:pacemaker:remote')).toEqual([]);
  expect(texts('primitive vm ocf:heartbeat:VirtualDomain meta remote-node=g1')).toEqual([
    'g1: guest nodes are not enabled. The cluster runs vm as an ordinary resource and does not start or monitor anything inside it',
  ]);
  expect(texts('primitive vm ocf:heartbeat:VirtualDomain')).toEqual([]);
});
