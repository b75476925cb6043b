/** What all tools share: parsing, `--help`, `--version`, input files, the output format, and the check for unread options. */
import { writeXml } from '@systole/cib';
import { ok, fail, type Result } from '@systole/kernel';
import { Arguments, type GivenOption, type OptionTable, parseCommandLine } from './arguments.ts';
import {
  type AgentCall,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  likeVersion,
  success,
} from './command-context.ts';
import type { Program } from './program.ts';
import { resultElement } from './result-xml.ts';

const helpOptions: OptionTable = { help: ['flag', '-?', '--help', '--help-all'] };

/** `--verbose` raises Pacemaker's log level. These tools have no log, but a program may declare and read the option itself. */
const pacemakerOptions: OptionTable = { version: ['flag', '-$', '--version'], verbose: ['flag', '-V', '--verbose'] };

const outputOptions: OptionTable = { outputAs: ['value', '--output-as'], outputTo: ['value', '--output-to'] };

/** All options of a program, including the shared ones. */
const optionsOf = ({ options, formats, isPacemaker }: Program): OptionTable => ({
  ...helpOptions,
  ...(isPacemaker === false ? {} : pacemakerOptions),
  ...(formats === undefined ? {} : outputOptions),
  ...options,
});

export async function runProgram(program: Program, call: AgentCall, context: CommandContext): Promise<CommandOutput> {
  const table = optionsOf(program);
  const parsed = parseCommandLine(table, call.argv);
  if (!parsed.ok) return named(call, failure(program.usageCode ?? exitCodes.usage, `${parsed.error}; see --help`));
  const shared = new Arguments(parsed.value.given, []);
  if (shared.has('help')) return success(...helpOf(call.program, table));
  const format = shared.value('outputAs') ?? 'text';
  const formats = ['text', 'none', ...(program.formats ?? [])];
  if (!formats.includes(format)) {
    return named(call, failure(exitCodes.error, `unknown output format "${format}"; use ${formats.join(', ')}`));
  }
  const finish = (output: CommandOutput): CommandOutput => {
    const destination = shared.value('outputTo') ?? '-';
    return { ...formatted(call, format, named(call, output)), ...(destination === '-' ? {} : { destination }) };
  };
  if (program.isPacemaker !== false && shared.has('version')) return finish(versionOf(call));

  for (const { name, spelling } of parsed.value.given) {
    const advice = program.unsupported?.[name];
    if (advice !== undefined) return finish(failure(exitCodes.unsupported, `${spelling} is not supported: ${advice}`));
  }
  const given = withFileContents(table, parsed.value.given, call, context);
  if (!given.ok) return given.error.wantedFile === undefined ? finish(given.error) : given.error;

  const args = new Arguments(given.value, parsed.value.operands);
  args.inOrder(['outputAs', 'outputTo', 'verbose', ...Object.keys(program.ignored ?? {})]);
  const output = await program.run({ ...call, args, format }, context);
  // A failed command stops reading early. Agents pass the same options to every command, and some parse standard error.
  const unread = output.code === exitCodes.ok && call.instance === '' ? args.unread() : [];
  const warnings = unread.map((word) => `warning: ${word} has no effect on this command`);
  return finish({ ...output, errors: [...output.errors, ...warnings] });
}

/** Replaces the value of each `file` and `stdin` option with the content. Standard input has the name `-`. */
function withFileContents(
  table: OptionTable,
  given: readonly GivenOption[],
  call: AgentCall,
  context: CommandContext,
): Result<readonly GivenOption[], CommandOutput> {
  const resolved: GivenOption[] = [];
  for (const option of given) {
    const kind = table[option.name]?.[0];
    if (kind !== 'file' && kind !== 'stdin') {
      resolved.push(option);
      continue;
    }
    const path = option.value ?? '-';
    const sent = call.files?.get(path);
    const content = sent === undefined ? context.readFile?.(path) : ok(sent);
    // The daemon never opens a file on behalf of a caller. It asks the helper script to send the content.
    if (content === undefined) return fail({ ...failure(exitCodes.noInput, `cannot read ${path}`), wantedFile: path });
    if (!content.ok) return fail(failure(exitCodes.noInput, content.error));
    resolved.push({ ...option, value: content.value });
  }
  return ok(resolved);
}

/** Prefixes the first error message with the name of the program. */
function named({ program }: AgentCall, output: CommandOutput): CommandOutput {
  const [first, ...rest] = output.errors;
  if (first === undefined || first.startsWith(`${program}: `) || first.startsWith('warning: ')) return output;
  return output.code === exitCodes.ok ? output : { ...output, errors: [`${program}: ${first}`, ...rest] };
}

function formatted({ program, argv }: AgentCall, format: string, output: CommandOutput): CommandOutput {
  if (format === 'none') return { ...output, out: [] };
  if (format !== 'xml' || output.isDocument === true) return output;
  const warnings = output.errors.filter((text) => text.startsWith('warning: '));
  const errors = output.errors.filter((text) => !warnings.includes(text));
  const request = [program, ...argv].join(' ');
  const document = writeXml(resultElement(request, output.xml ?? [], output.code, errors));
  return { ...output, out: document.trimEnd().split('\n'), errors: warnings };
}

/** Scripts decide by the version which options they may use. */
const versionOf = ({ program }: AgentCall): CommandOutput => ({
  ...success(`Pacemaker ${likeVersion}`),
  xml: [
    {
      name: 'version',
      attributes: { program: 'Pacemaker', version: likeVersion, author: 'Systole', build: program, features: '' },
    },
  ],
});

const placeholders = { flag: '', stdin: '', value: ' VALUE', file: ' FILE', maybe: '[=VALUE]' };

/** One line for each option. Agents and `pcs` search this text for the options that they want to use. */
const helpOf = (name: string, table: OptionTable): readonly string[] => [
  `Usage: ${name} [OPTION...]`,
  ...Object.values(table)
    .map(([kind, ...spellings]) => [kind, spellings.filter((spelling) => spelling !== '--cib-text')] as const)
    .filter(([, spellings]) => spellings.length > 0)
    .map(([kind, spellings]) => `  ${spellings.join(', ')}${placeholders[kind]}`),
];
