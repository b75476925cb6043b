import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import type { StoredInput } from '@systole/api';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { needs, skipIf } from '../../../../../test/support/needs.ts';
import { peinputs } from '../../../src/commands/history/policy-inputs.ts';
import { readShadow } from '../../../src/shell/shadow-copies.ts';
import { transition } from '../../../src/commands/history/transition.ts';
import { replayDecision } from '../../../src/shell/stored-decision.ts';
import { begin, inputs, fakeCluster } from './recorded-history.ts';

const bzip2 = needs('bzip2');

let directory = '';
const before = process.env['XDG_STATE_HOME'];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'systole-transition-'));
  process.env['XDG_STATE_HOME'] = directory;
});
afterEach(() => {
  rmSync(directory, { recursive: true });
  if (before === undefined) delete process.env['XDG_STATE_HOME'];
  else process.env['XDG_STATE_HOME'] = before;
});

async function answerTo(...words: readonly string[]): Promise<string> {
  const { context, said: output, remarks } = fakeCluster();
  await transition(context, words);
  return output.join('') + remarks.join('');
}

describe('history peinputs', () => {
  const listed = async (...words: readonly string[]): Promise<string> => {
    const { context, said: output } = fakeCluster();
    await peinputs(context, words);
    return output.join('');
  };

  test('lists all or some saved inputs, with the node that has them', async () => {
    expect(await listed()).toMatch(/^1 +\S+ \S+ +n1 +tr_1 +1\.2 KiB\n2 .*\n3 .*tr_3 .*\n$/);
    expect((await listed('2:3')).split('\n')).toHaveLength(3);
    expect((await listed('1', '3')).match(/tr_\d/g)).toEqual(['tr_1', 'tr_3']);
    expect(await listed('2', 'v')).toMatch(/complete +the weather/);
    expect(await listed('9')).toBe('no stored policy engine inputs match\n');
    expect(await listed('2020-01-01', '2')).toContain('tr_2');
    expect(await listed('1h')).toBe('no stored policy engine inputs match\n');
    await expect(listed('soon')).rejects.toThrow('expected a number or a range');
  });

  test('lists only inputs of the chosen period', async () => {
    const { context, said: output } = fakeCluster();
    context.filter = { from: begin + 100_000, to: begin + 130_000 };
    await peinputs(context, []);
    expect(output.join('').match(/tr_\d/g)).toEqual(['tr_2']);
  });
});

describe('history transition', () => {
  test('show prints the decision, its input and its failures; log prints all events', async () => {
    const shown = await answerTo('2');
    expect(shown).toMatch(/^transition 2 \(tr_2\), DC n1, cause: the weather\n.*complete, 1 done/);
    expect(shown).toContain('calculated from CIB 0.5.3 at 2026-01-01T00:02:00.000Z by n1 (systole 0.1.0)');
    expect(shown).toMatch(/Changes:\n +start +web +n2/);
    expect(shown).toMatch(/Steps:\n +1\. +start +web +on n2/);
    expect(shown).toMatch(/Warnings and errors:\n.*start of web on n2 failed with 2/);
    expect(shown).not.toContain('transition.started');

    const log = await answerTo('log', '2');
    expect(log.split('\n')).toHaveLength(4);
    expect(log).toContain('transition.started');
    expect(log).not.toContain('Changes:');
  });

  test.for([
    [['show', '2'], '2'],
    [['2', 'show'], '2'],
    [['show', 'tr_2'], '2'],
    [['show', '-1'], '2'],
    [['last', 'show'], '3'],
    [[], '3'],
    [['0'], '3'],
    [['2', 'nograph', 'vv', 'actions'], '2'],
  ] as const)('%j selects transition %s', async ([words, number]) => {
    expect(await answerTo(...words)).toContain(`transition ${number} (tr_${number})`);
  });

  test('shows scores on request, and rejects unknown arguments', async () => {
    expect(await answerTo('2', 'scores')).toMatch(/Scores:\n(?:.*\n)* +\S+ +web +n2 +INFINITY/);
    expect(await answerTo('2')).not.toContain('Scores:');
    await expect(answerTo('2', '3')).rejects.toThrow('unexpected argument "3"');
    await expect(answerTo('99')).rejects.toMatchObject({ code: 'notFound' });
    await expect(answerTo('log', '2', '3')).rejects.toThrow('unexpected argument "3"');
  });

  test('reports a missing input, and shows the recorded events', async () => {
    const { context, said: output, remarks } = fakeCluster(inputs.slice(0, 2));
    await transition(context, ['3']);
    expect(output.join('')).toContain('transition 3 (tr_3), DC n1');
    expect(output.join('')).not.toContain('Changes:');
    expect(remarks.join('')).toContain('no member has the policy engine input of transition 3');
    await expect(transition(context, ['graph', '3'])).rejects.toMatchObject({ code: 'notFound' });
  });

  test('reports that this release decides differently, or that secrets were redacted', async () => {
    const [first, second, third] = inputs as [StoredInput, StoredInput, StoredInput];
    const { context, remarks } = fakeCluster([{ ...first, decision: 'other', release: '0.0.9' }, second, third]);
    await transition(context, ['2']);
    expect(remarks).toEqual([]);
    await transition(context, ['1']);
    expect(remarks.join('')).toContain('calculates a different result than the original (systole 0.0.9)');

    const masked = fakeCluster([{ ...first, isMasked: true }]);
    await transition(masked.context, ['1']);
    expect(masked.remarks.join('')).toContain('secrets were redacted');
  });

  test('shows why a decision failed, and what this release decides', async () => {
    const [first] = inputs as [StoredInput];
    const { decision: _, ...rest } = {
      ...first,
      number: 0,
      transition: 'tr_failed',
      failure: 'TypeError: x is missing',
    };
    const now = fakeCluster([...inputs, rest]);
    await peinputs(now.context, []);
    await transition(now.context, ['tr_failed']);
    expect(now.said.join('')).toMatch(/^failed +\S+ \S+ +n1 +tr_failed/m);
    expect(now.said.join('')).toMatch(
      /failed: TypeError: x is missing\nresult of replaying the input with this release:\n(?:.*\n)*.*start +web +n2/,
    );

    const resources = [{ kind: 'nonsense' }];
    const broken = {
      ...rest.cib,
      configuration: { ...rest.cib.configuration, resources },
    } as unknown as StoredInput['cib'];
    expect(() => replayDecision({ cib: broken, at: begin, timeZone: 'UTC', mayBeMasked: false, origin: rest })).toThrow(
      'the policy engine still fails on this input',
    );
  });

  test('supports --format json', async () => {
    const { context, said: output } = fakeCluster(inputs, ['--format', 'json']);
    await transition(context, ['2']);
    expect(JSON.parse(output.join(''))).toMatchObject({
      id: 'tr_2',
      events: [{}, {}, {}],
      decided: { version: '0.5.3', isSame: true, changes: [{ change: 'start', rsc: 'web' }] },
    });
  });

  test('graph writes Graphviz to standard output or a file', async () => {
    expect(await answerTo('graph', '2')).toMatch(/^digraph transition \{\n(?:.*\n)*.*web_start_0 n2/);
    expect(await answerTo('showdot', '2')).toMatch(/^digraph/);
    expect(await answerTo('2', 'graph', join(directory, 'g.dot'))).toBe('');
    expect(readFileSync(join(directory, 'g.dot'), 'utf8')).toMatch(/^digraph/);
  });

  test('save creates a shadow copy without the facts that the cluster added', async () => {
    expect(await answerTo('save', '1')).toContain('saved as shadow copy transition-1');
    const { configuration } = readShadow('transition-1');
    expect(configuration.constraints).toMatchObject([{ id: 'l' }]);
    expect(configuration.options.map(({ id }) => id)).toEqual(['o']);
    await expect(answerTo('save', '1')).rejects.toMatchObject({ code: 'refused' });
    expect(await answerTo('save', '1', 'other')).toContain('shadow copy other');
  });

  test('a saved file is private, can be shown, and gives the same decision', async () => {
    for (const name of ['two.json.gz', 'two.json']) {
      const file = join(directory, name);
      await answerTo('save', '2', file);
      expect(statSync(file).mode & 0o777).toBe(0o600);
      const { context, said: output, remarks } = fakeCluster([], ['--format', 'json']);
      await transition(context, [file]);
      expect(JSON.parse(output.join(''))).toMatchObject({
        isSame: true,
        origin: { transition: 'tr_2', decision: inputs[1]?.decision },
        changes: [{ change: 'start', rsc: 'web' }],
      });
      expect(remarks).toEqual([]);
    }
    const xml = join(directory, 'two.xml');
    await answerTo('save', '2', xml);
    expect(readFileSync(xml, 'utf8')).toContain(`execution-date="${begin / 1000 + 120}"`);
    expect(await answerTo(xml)).toMatch(/at 2026-01-01T00:02:00.000Z\n(?:.*\n)*Changes:\n +start +web +n2/);
    writeFileSync(join(directory, 'packed'), gzipSync(readFileSync(xml)));
    expect(await answerTo(join(directory, 'packed'))).toMatch(/start +web +n2/);
  });

  test("reads bzip2 files like Pacemaker's", skipIf(bzip2.unmet), async () => {
    const xml = join(directory, 'pe-input-2');
    await answerTo('save', '2', `${xml}.xml`);
    writeFileSync(`${xml}.bz2`, spawnSync('bzip2', ['-c', `${xml}.xml`]).stdout);
    expect(await answerTo(`${xml}.bz2`)).toMatch(/start +web +n2/);
    writeFileSync(`${xml}.bz2`, 'BZh9 and nothing more');
    await expect(answerTo(`${xml}.bz2`)).rejects.toThrow('with bzip2');
  });

  test('reports why a file is invalid', async () => {
    await expect(answerTo('/nowhere/x')).rejects.toMatchObject({ code: 'notFound' });
    const file = join(directory, 'bad.json');
    writeFileSync(file, JSON.stringify({ ...inputs[0], format: 'systole-input/9' }));
    await expect(answerTo(file)).rejects.toThrow('not a policy engine input in a format that this release supports');
    writeFileSync(file, JSON.stringify({ ...inputs[0], cib: { configuration: 3 } }));
    await expect(answerTo(file)).rejects.toMatchObject({ code: 'invalid' });
    writeFileSync(file, gzipSync('x'.repeat(1000)).subarray(0, 20));
    await expect(answerTo(file)).rejects.toThrow('is corrupt');
    await expect(answerTo('log', file)).rejects.toThrow('requires a transition number');
  });

  test('diff compares with the previous transition, another one, or the live configuration', async () => {
    const since = await answerTo('diff', '2');
    expect(since).toContain('CIB 0.4.3 → 0.5.3');
    expect(since).toMatch(/- location l web 100: n2\n\+ location l web inf: n2/);
    expect(since).toContain('the status differs in 0 places');
    expect(await answerTo('3', 'diff', 'live')).toMatch(/\+ location l web 7: n2/);
    expect(await answerTo('diff', '1', '3')).toMatch(/\+ location l web -inf: n2/);
    expect(await answerTo('diff', '2', '2')).toContain('the configuration is unchanged');
    expect(await answerTo('diff', '3')).toMatch(/the status differs in [1-9]\d* places; append "status"/);
    expect(await answerTo('diff', '3', 'status')).toMatch(/^~ +status\.\S*web\S*exitCode +7 → 0$/m);
    await expect(answerTo('diff', '1')).rejects.toThrow('no input before transition 1 is stored');
    const { context } = fakeCluster();
    expect(await transition(context, ['diff', '2'])).toBe(1);
    expect(await transition(context, ['diff', '2', '2'])).toBe(0);
  });

  test('tags lists what the transition involved', async () => {
    expect(await answerTo('tags', '2')).toBe('n2 web\n');
  });
});
