import { describe, expect, test } from 'vitest';
import { asStatement } from '../../src/editing/editing-session.ts';
import { helpText } from '../../src/interpreter/help.ts';
import { readOptions } from '../../src/shell/options.ts';
import { find, unquoted } from '../../src/interpreter/find.ts';
import { runWords } from '../../src/interpreter/run.ts';
import { Context } from '../../src/shell/context.ts';
import type { Terminal } from '../../src/shell/terminal.ts';
import { root } from '../../src/tree/root.ts';
import { type Command, findEntry, isLevel, type Level, topOf, wordsOf } from '../../src/interpreter/command-tree.ts';
import { examples } from '../../src/tree/examples.ts';
import { configured, quietTerminal } from '../support.ts';

const top = topOf(root);

describe('commands', () => {
  test('are found by a unique prefix', () => {
    expect(find(top, ['res', 'cleanup', 'web'])).toMatchObject({
      path: ['resource'],
      rest: ['web'],
      entry: { word: 'cleanup' },
    });
    expect(() => find(top, ['resource', 'un', 'web'])).toThrow('ambiguous in resource: clear, unmanage, untrace');
    expect(() => find(top, ['resource', 'stat', 'web'])).not.toThrow();
    expect(() => find(top, ['resourse'])).toThrow('did you mean "resource"?');
  });

  test('of other levels are found after configure, as in crmsh', () => {
    expect(find(top, ['configure', 'ra', 'info', 'Dummy'])).toMatchObject({ path: ['ra'], rest: ['Dummy'] });
    expect(() => find(top, ['configure', 'nosuch'])).toThrow('unknown command "nosuch" in configure');
  });

  test.each([
    ['ip="10.0.0.1"', 'ip=10.0.0.1'],
    [`$id='rsc-options'`, '$id=rsc-options'],
    ['"web"', 'web'],
    [`options=-D "x" "y"`, `options=-D "x" "y"`],
    ['x="', 'x="'],
    [`x="it's"`, `x=it's`],
  ])('strip quotes that the calling shell passed through: %s', (word, expected) => {
    expect(asStatement([word]).words[0]?.text).toBe(expected);
  });

  test('are split into words when passed as one quoted argument', async () => {
    expect(await unquoted(root, ['configure', 'location l1 web -inf: n2'])).toEqual([
      'configure',
      'location',
      'l1',
      'web',
      '-inf:',
      'n2',
    ]);
    expect(await unquoted(root, ['resource status'])).toEqual(['resource', 'status']);
    expect(await unquoted(root, ['configure', 'property', 'x=a b'])).toEqual(['configure', 'property', 'x=a b']);
    await expect(unquoted(root, ['configure', 'primitive a Dummy\nprimitive b Dummy'])).rejects.toThrow(
      'several commands',
    );
  });

  test.each(['configure help property', 'configure property help', 'help configure property'])(
    'print help for every form of the request: %s',
    async (line) => {
      let output = '';
      const terminal = { out: (text: string) => void (output += text), isTerminal: false } as unknown as Terminal;
      await runWords(new Context(readOptions([]).options, terminal, '/nowhere'), top, line.split(' '));
      expect(output).toContain('configure property: set cluster properties');
    },
  );

  test('print their help for --help without contacting a daemon', async () => {
    const visit = async (entry: Command | Level, path: readonly string[]): Promise<void> => {
      let printed = '';
      const terminal = { out: (text: string) => void (printed += text), isTerminal: false } as unknown as Terminal;
      expect(await runWords(new Context(readOptions(['--help']).options, terminal, '/nowhere'), top, path)).toBe(0);
      expect(printed.replaceAll(/\s+/g, ' ')).toContain(`${path.join(' ')}: ${entry.summary}`);
      if (isLevel(entry)) for (const child of entry.children) await visit(child, [...path, child.word]);
    };
    for (const entry of root.children.filter(({ word }) => word !== 'complete')) await visit(entry, [entry.word]);
  });

  test('describe every option that their usage lines mention', () => {
    const visit = (entry: Command | Level): void => {
      if (isLevel(entry)) return entry.children.forEach(visit);
      const described = (entry.options ?? []).flatMap(([syntax]) => syntax.match(/--[a-z-]+/g) ?? []);
      expect(described, entry.word).toEqual(
        expect.arrayContaining([...((entry.usage ?? []).join(' ').match(/--[a-z-]+/g) ?? [])]),
      );
    };
    visit(root);
  });

  test.each(['cluster join TOKEN --revoke', 'configure get-property --false maintenance-mode'])(
    'refuse an option that would have no effect: %s',
    async (line) => {
      const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
      await expect(runWords(context, top, line.split(' '))).rejects.toThrow(/unknown option/);
    },
  );

  test.each([
    ['service add web --unti nginx', 'unknown option "--unti"; did you mean "--unit"?'],
    ['service add web -unit nginx', 'unknown option "-unit"; did you mean "--unit"?'],
    ['service add web --evn=PASSWORD=secret', /^unknown option "--evn"; did you mean "--env"\?$/],
    ['service add web --unit', '--unit requires a value'],
    ['service add web --unit --ip 10.0.0.1', '--unit requires a value'],
    ['service add web --stateless=no', '--stateless takes no value'],
    ['service remove --forse web', 'unknown option "--forse"; did you mean "--force"?'],
    ['node standby --wiat', 'unknown option "--wiat"; did you mean "--wait"?'],
    ['apply --dry stack.yaml', 'unknown option "--dry"; did you mean "--dry-run"?'],
    ['--jsno status', 'unknown option "--jsno"; did you mean "--json"?'],
    ['postgresql setup n2', 'unexpected argument "n2"'],
  ])('explain a wrong option: %s', async (line, message) => {
    const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
    await expect(runWords(context, top, line.split(' '))).rejects.toThrow(message);
  });

  test('come only from the given tree', async () => {
    const hello: Command = { word: 'hello', summary: 'greet', safety: 'read-only', arguments: [], run: () => 4 };
    const small = topOf({ word: 'small', summary: 'a tree of one word', children: [hello] });
    const context = new Context(readOptions([]).options, quietTerminal, '/nowhere');
    expect(await runWords(context, small, ['hel'])).toBe(4);
    await expect(runWords(context, small, ['resource'])).rejects.toThrow('unknown command "resource"');
    expect(helpText(small.root, ['hello'])).toContain('hello: greet');
  });

  test('accept legacy aliases, which are neither suggested nor matched by prefix', () => {
    expect(find(top, ['configure', 'ms', 'm', 'x'])).toMatchObject({ rest: ['m', 'x'], entry: { word: 'ms' } });
    expect(find(top, ['configure', 'col', 'c'])).toMatchObject({ entry: { word: 'colocation' } });
    expect(helpText(root, ['configure'])).not.toMatch(/^ +(?:ms|collocation) /m);
  });

  test('have unique names within their level', () => {
    const check = (level: Level): void => {
      const words = level.children.flatMap((entry) => wordsOf(entry));
      expect(words, level.word).toEqual([...new Set(words)]);
      for (const entry of level.children) if (isLevel(entry)) check(entry);
    };
    check(root);
  });

  test('all have help, and are reachable by their full name', () => {
    const visit = (entry: Command | Level, path: readonly string[]): void => {
      expect(helpText(root, path)).toContain(entry.summary);
      if (isLevel(entry)) for (const child of entry.children) visit(child, [...path, child.word]);
    };
    for (const entry of root.children) visit(entry, [entry.word]);
  });

  test('of the configure level have valid examples', () => {
    const base = configured(
      'primitive db Dummy\nprimitive ipmi1 stonith:fence_x\nprimitive pdu1 stonith:fence_x\nprimitive pdu2 stonith:fence_x',
    );
    expect(() => configured([...examples.values()].flat().join('\n'), base)).not.toThrow();
    for (const [word, [first = '']] of examples)
      expect(helpText(root, ['configure', word])).toContain(`Examples:\n  ${first}`);
  });

  test('wrap their help on a narrow screen without splitting words', () => {
    const screen = 60;
    const visit = (entry: Command | Level, path: readonly string[]): void => {
      const whole = helpText(root, path);
      const narrow = helpText(root, path, screen);
      const inWords = (text: string): readonly string[] => text.trim().split(/\s+/);
      expect(inWords(narrow), path.join(' ')).toEqual(inWords(whole));
      for (const line of narrow.split('\n')) {
        // A line may be longer only if it has no break point.
        if (line.length > screen) expect(line.trim().split(/ {2,}/).at(-1), path.join(' ')).not.toContain(' ');
      }
      if (isLevel(entry)) for (const child of entry.children) visit(child, [...path, child.word]);
    };
    for (const entry of root.children) visit(entry, [entry.word]);
  });

  test('include those of crmsh, under the same names', () => {
    for (const [level, words] of Object.entries({
      node: [
        'show',
        'standby',
        'online',
        'maintenance',
        'ready',
        'fence',
        'clearstate',
        'delete',
        'attribute',
        'status-attr',
        'utilization',
      ],
      resource: [
        'status',
        'start',
        'stop',
        'restart',
        'promote',
        'demote',
        'move',
        'ban',
        'clear',
        'cleanup',
        'refresh',
        'locate',
        'failcount',
        'manage',
        'unmanage',
        'maintenance',
        'constraints',
        'operations',
        'scores',
        'param',
        'meta',
        'utilization',
        'trace',
        'untrace',
      ],
      configure: [
        'show',
        'edit',
        'set',
        'delete',
        'rename',
        'modgroup',
        'load',
        'save',
        'commit',
        'refresh',
        'verify',
        'ptest',
        'erase',
        'validate-all',
        'get-property',
        'filter',
      ],
      cib: ['new', 'use', 'commit', 'diff', 'list', 'delete', 'reset', 'import'],
      ra: ['classes', 'list', 'providers', 'info', 'validate'],
    })) {
      const found = findEntry(root, level) as Level;
      for (const word of words)
        expect(findEntry(found, word), `${level} ${word}`).toMatchObject({ summary: expect.any(String) as unknown });
    }
  });
});
