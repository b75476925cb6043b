/** Parses the options of an individual command from its table in `options/`. Global options are in `options.ts`. */
import { parseArgs, type ParseArgsOptionsConfig } from 'node:util';
import { UsageError } from './failure.ts';
import { unknownOption } from './unknown-option.ts';

/**
 * The only declaration of an option: help, completion, the reference and the parser all read it. The syntax is
 * `--flag`, `--flag, -f` or `--name VALUE`.
 */
export type Option = readonly [syntax: string, description: string, use?: 'repeatable'];

type NameOf<Syntax> = Syntax extends `--${infer Name}, -${string}`
  ? Name
  : Syntax extends `--${infer Name} ${string}`
    ? Name
    : Syntax extends `--${infer Name}`
      ? Name
      : never;

type ValueOf<Each extends Option> = Each[2] extends 'repeatable'
  ? readonly string[]
  : Each[0] extends `--${NameOf<Each[0]>} ${string}`
    ? string
    : boolean;

/** The parsed values of a table that is declared `as const`. */
export type OptionValues<Table extends readonly Option[]> = {
  readonly [Each in Table[number] as NameOf<Each[0]>]?: ValueOf<Each>;
};

interface Parsed<Table extends readonly Option[]> {
  readonly values: OptionValues<Table>;
  readonly positionals: readonly string[];
}

function parserOptions(table: readonly Option[]): ParseArgsOptionsConfig {
  return Object.fromEntries(
    table.map(([syntax, , use]) => {
      const [, name = '', short, value] = /^--([a-z\d-]+)(?:, -(\w))?( .+)?$/.exec(syntax) ?? [];
      const type = value === undefined ? 'boolean' : 'string';
      return [name, { type, multiple: use === 'repeatable', ...(short === undefined ? {} : { short }) }];
    }),
  );
}

/** @throws UsageError for an unknown or malformed option, or for an argument that is not allowed. */
export function readCommandOptions<Table extends readonly Option[]>(
  args: readonly string[],
  table: Table,
  { allowPositionals = false } = {},
): Parsed<Table> {
  const options = parserOptions(table);
  const { values, positionals, tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  for (const token of tokens) {
    if (token.kind === 'positional' && !allowPositionals) throw new UsageError(`unexpected argument "${token.value}"`);
    if (token.kind !== 'option') continue;
    const { name, rawName, value, inlineValue, index } = token;
    const syntax = table[Object.keys(options).indexOf(name)]?.[0];
    // The parser reads -unit as four short options.
    if (syntax === undefined) throw unknownOption(args[index] ?? rawName, table);
    if (options[name]?.type === 'boolean') {
      if (value !== undefined) throw new UsageError(`${rawName} takes no value`);
    } else if (value === undefined) throw new UsageError(`${rawName} requires a value`, `  usage: ${syntax}`);
    else if (!inlineValue && /^-./.test(value))
      throw new UsageError(
        `${rawName} requires a value`,
        `  usage: ${syntax}\n  For a value that begins with a hyphen, write --${name}=VALUE`,
      );
  }
  return { values, positionals } as Parsed<Table>;
}

/** @throws UsageError if an option has two different values. It quotes neither, because they may be secrets. */
export function refuseConflicts(
  given: readonly { readonly name: string; readonly value?: string | undefined }[],
): void {
  for (const [name, uses] of Map.groupBy(given, (one) => one.name))
    if (new Set(uses.map(({ value }) => value)).size > 1)
      throw new UsageError(`--${name} takes one value, but is given ${uses.length} times`);
}

/** Checks only the options that take one value. Other mistakes are left to the command's own parsing. */
export function refuseRepeatedOptions(args: readonly string[], table: readonly Option[] = []): void {
  const options = parserOptions(table);
  const takesOneValue = (name: string): boolean => options[name]?.type === 'string' && options[name].multiple !== true;
  const { tokens } = parseArgs({ args: [...args], options, strict: false, tokens: true });
  refuseConflicts(tokens.flatMap((one) => (one.kind === 'option' && takesOneValue(one.name) ? one : [])));
}

/** For commands whose arguments may begin with a hyphen, such as `-inf:`. Only `--name` is an option. */
export function extractOptions<Table extends readonly Option[]>(args: readonly string[], table: Table): Parsed<Table> {
  const options = parserOptions(table);
  const given: string[] = [];
  const positionals: string[] = [];
  for (let at = 0; at < args.length; at += 1) {
    const arg = args[at] ?? '';
    const [name = '', value] = arg.slice(2).split('=');
    if (!/^--[a-z]/.test(arg)) positionals.push(arg);
    else
      given.push(
        options[name]?.type === 'string' && value === undefined && at + 1 < args.length ? `${arg}=${args[++at]}` : arg,
      );
  }
  return { values: readCommandOptions(given, table).values, positionals };
}
