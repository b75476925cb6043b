/** No option is dropped silently: each one is read by some command, or declared as ignored or unsupported. */
import { exportCib } from '@systole/cib';
import { describe, expect, test } from 'vitest';
import { Arguments, type GivenOption, parseCommandLine } from '../src/call/arguments.ts';
import { type CommandOutput, failure, success } from '../src/call/command-context.ts';
import { defineProgram, type Program } from '../src/call/program.ts';
import { runProgram } from '../src/call/run-program.ts';
import { programs } from '../src/run.ts';
import { VirtualContext } from './virtual-context.ts';

/** Values that get a command past its argument checks, by the name of the option. Other options get `alpha`, a node. */
const sampleValues: Readonly<Record<string, string>> = {
  resource: 'web',
  timeout: '5',
  interval: '10s',
  tolerance: '0',
  cibText: exportCib(new VirtualContext().cib),
};

/** Calls that reach options which only count in a longer combination. */
const longerCalls: Readonly<Record<string, readonly string[]>> = {
  cibadmin: ['--query --xpath //node --node-path'],
  crm_resource: [
    '--validate --class ocf --provider systole --agent dummy --option a=b --verbose',
    '-r web --meta -p priority -v 1 --recursive',
  ],
  crm_ticket: ['-t gold --get-attr owner --default none', '-t gold --revoke --force'],
};

/** Tries each option alone, then with one other option, then with all of `resource`, `node`, `name` and `live` added. */
async function neverRead(name: string, program: Program): Promise<readonly string[]> {
  const names = Object.keys(program.options);
  const unread = new Set(names.filter((one) => !(one in { ...program.ignored, ...program.unsupported })));
  const usual = names.filter((one) => ['resource', 'node', 'name', 'live'].includes(one));
  const combinations = [
    ...[...unread].map((one) => [one]),
    ...[[], usual].flatMap((more) => [...unread].flatMap((one) => names.map((other) => [...more, other, one]))),
  ];
  const run = async (given: readonly GivenOption[]): Promise<void> => {
    const args = new Arguments(given, name === 'dlm_tool' ? ['status'] : []);
    const agents = { query: () => success(), run: () => undefined };
    await program.run(
      { program: name, instance: '', argv: [], args, format: 'text' },
      Object.assign(new VirtualContext(), { agents }),
    );
    for (const one of given) if (!args.unread().includes(one.spelling)) unread.delete(one.name);
  };
  for (const line of longerCalls[name] ?? []) {
    const parsed = parseCommandLine(program.options, line.split(' '));
    if (!parsed.ok) throw new Error(parsed.error);
    await run(parsed.value.given);
  }
  for (const combination of combinations) {
    if (!unread.has(combination.at(-1) ?? '')) continue;
    const given = combination.map((one): GivenOption => {
      const isFlag = program.options[one]?.[0] === 'flag';
      return { name: one, spelling: one, value: isFlag ? undefined : (sampleValues[one] ?? 'alpha') };
    });
    await run(given);
  }
  return [...unread];
}

test.for([...programs])('%s reads every option that it accepts', async ([name, program]) => {
  expect(await neverRead(name, program)).toEqual([]);
});

const sample = defineProgram({
  options: {
    list: ['flag', '-l', '--list'],
    node: ['value', '-N', '--node'],
    level: ['maybe', '--level'],
    input: ['file', '-x'],
    local: ['flag', '--local'],
    remote: ['flag', '--remote'],
  },
  ignored: { local: 'every node has the same data' },
  unsupported: { remote: 'run it on that node' },
  formats: ['xml'],
  run: ({ args }) => {
    if (args.has('list')) return { ...success('a'), xml: [{ name: 'item', attributes: { id: 'a' } }] };
    const input = args.value('input');
    return input === undefined ? failure(105, 'nothing to list') : success(input);
  },
});

const run = (line: string, files = new Map<string, string>()): Promise<CommandOutput> =>
  runProgram(sample, { program: 'tool', instance: '', argv: line.split(' '), files }, new VirtualContext());

test('the check finds an option that is parsed and never read', async () => {
  expect(await neverRead('tool', sample)).toEqual(['node', 'level']);
});

describe('a command line', () => {
  const parsed = (line: string): unknown => {
    const result = parseCommandLine(sample.options, line.split(' '));
    return result.ok ? result.value.given.map(({ name, value }) => `${name}:${value ?? ''}`).join(' ') : result.error;
  };

  test.for([
    ['-lNa --node=b --nod c', 'list: node:a node:b node:c'],
    ['--level 2 --level -l', 'level:2 level: list:'],
    ['-N -l', 'node:-l'],
    ['--l', 'unknown option --l'],
    ['-N', 'option -N requires a value'],
    ['--list=no', 'option --list does not take a value'],
  ])('%s', ([line = '', expected]) => {
    expect(parsed(line)).toBe(expected);
  });

  test('gets a warning for an option or operand that the command does not use', async () => {
    expect((await run('-l --local -V -N a stray')).errors).toEqual([
      'warning: -N has no effect on this command',
      'warning: stray has no effect on this command',
    ]);
  });

  test('is refused if it has an unsupported option', async () => {
    expect(await run('-l --remote')).toEqual(failure(3, 'tool: --remote is not supported: run it on that node'));
  });

  test('makes the daemon ask for a file instead of opening it', async () => {
    expect(await run('-x /etc/hosts')).toMatchObject({ code: 66, wantedFile: '/etc/hosts' });
    expect((await run('-x /etc/hosts', new Map([['/etc/hosts', 'sent']]))).out).toEqual(['sent']);
  });
});

describe('--output-as=xml', () => {
  test('wraps the result', async () => {
    expect((await run('-l --output-as=xml')).out).toEqual([
      '<pacemaker-result api-version="2.25" request="tool -l --output-as=xml">',
      '  <item id="a"/>',
      '  <status code="0" message="OK"/>',
      '</pacemaker-result>',
    ]);
  });

  test('puts errors into the document', async () => {
    const { code, out, errors } = await run('--output-as xml');
    expect({ code, errors }).toEqual({ code: 105, errors: [] });
    expect(out.map((line) => line.trim()).join('')).toContain(
      '<status code="105" message="No such object"><errors><error>tool: nothing to list</error></errors></status>',
    );
  });
});
