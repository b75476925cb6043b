/**
 * The reader of YAML settings files, for members, remote nodes and arbiters. It reports every problem with its line and cause.
 * A `description` in a schema completes the sentence "… must be".
 */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fail, formatDuration, nearest, ok, parseDuration, type Result } from '@systole/kernel';
import { Ajv, type ErrorObject } from 'ajv';
import { type Static, type TOptional, type TSchema, Type } from 'typebox';
import { type Document, isMap, isNode, isScalar, LineCounter, parseDocument, visit } from 'yaml';

/** The keys and indexes that lead to a setting. */
export type SettingPath = readonly (string | number)[];

export const text = Type.String({ minLength: 1, maxLength: 4096 });
export const port = Type.Integer({ minimum: 1, maximum: 65_535 });
export const clusterName = Type.String({ minLength: 1, maxLength: 64 });
export const nodeName = Type.String({
  pattern: '^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$',
  maxLength: 64,
  description: 'a node name: up to 64 letters, digits, dots, hyphens and underscores',
});
export const siteName = Type.String({
  pattern: '^[A-Za-z0-9_.-]{1,64}$',
  description: 'a site name: up to 64 letters, digits, dots, hyphens and underscores',
});
/** Parsed by `SettingsFile.duration`. */
export const duration = Type.Union([Type.Integer({ minimum: 0 }), Type.String()], {
  description: 'a duration, such as 500ms or 10s',
});

/** A required setting. `help` is its description in the manual, in Markdown. */
export const required = <Schema extends TSchema>(schema: Schema, help: string): Schema => ({ ...schema, help });

/** An optional setting. `defaultHelp` tells the reader of the manual what applies if it is omitted. */
export const optional = <Schema extends TSchema>(
  schema: Schema,
  help: string,
  defaultHelp = 'None',
): TOptional<Schema> => Type.Optional({ ...schema, help, defaultHelp }) as TOptional<Schema>;

/** A file that matches its schema. It collects the problems that the schema cannot express. */
export class SettingsFile<Written> {
  readonly written: Written;
  readonly warnings: string[] = [];
  readonly #problems: string[] = [];
  readonly #path: string;
  readonly #locate: (at: SettingPath) => string;

  constructor(written: Written, path: string, locate: (at: SettingPath) => string) {
    this.written = written;
    this.#path = path;
    this.#locate = locate;
  }

  /** `message` follows the name of the setting. */
  refuse(at: SettingPath, message: string): void {
    this.#problems.push(`${this.#locate(at)}: ${nameOf(at)} ${message}`);
  }

  warn(at: SettingPath, message: string): void {
    this.warnings.push(`${this.#locate(at)}: ${nameOf(at)} ${message}`);
  }

  /** Relative paths start at the directory of the file. */
  readonly absolute = (path: string): string => resolve(dirname(this.#path), path);

  /**
   * In milliseconds; undefined if it is absent or refused. A number is milliseconds. Text is read as in the CIB, where a number
   * without a unit is seconds; that gets a warning, and is refused from `quotedSecondsLimit` on.
   */
  duration(at: SettingPath, written: string | number | undefined, quotedSecondsLimit = Infinity): number | undefined {
    if (typeof written !== 'string') return written;
    if (/^\s*\d+\s*$/.test(written)) {
      const ambiguous = `is "${written}", which is seconds in quotes but milliseconds without them; add a unit`;
      if (Number(written) >= quotedSecondsLimit) {
        this.refuse(at, `${ambiguous}, as in ${formatDuration(Number(written))}`);
        return undefined;
      }
      this.warn(at, `${ambiguous}, as in ${Number(written)}s`);
    }
    const parsed = parseDuration(written);
    if (!parsed.ok) this.refuse(at, `is invalid: ${parsed.error}`);
    return parsed.ok ? parsed.value : undefined;
  }

  get hasProblems(): boolean {
    return this.#problems.length > 0;
  }

  result<T>(value: T): Result<T, readonly string[]> {
    return this.hasProblems ? fail(this.#problems) : ok(value);
  }
}

/** Shared, because it caches compiled schemas. */
const ajv = new Ajv({ allErrors: true, verbose: true, keywords: ['help', 'defaultHelp'] });

/** `path` is used in messages and for relative paths. */
export function readSettings<Schema extends TSchema>(
  schema: Schema,
  content: string,
  path: string,
): Result<SettingsFile<Static<Schema>>, readonly string[]> {
  const lines = new LineCounter();
  const document = parseDocument(content, { lineCounter: lines, prettyErrors: false });
  const place = (offset: number | undefined): string =>
    offset === undefined ? path : `${path}:${lines.linePos(offset).line}`;
  // Decoding has replaced the invalid bytes. They are harmless in a comment.
  const undecoded = content.search(/^[^#\n]*\ufffd/m);
  if (undecoded !== -1) return fail([`${place(undecoded)}: the text is not UTF-8; save the file as UTF-8`]);
  const [broken] = document.errors;
  // Later syntax errors are usually consequences of the first.
  if (broken !== undefined) return fail([`${place(broken.pos[0])}: invalid YAML: ${broken.message}`]);
  let written: unknown;
  try {
    written = withoutEmptySections(document.toJS() ?? {}, schema);
  } catch (error) {
    return fail([`${path}: invalid YAML: ${(error as Error).message}`]); // an alias that is unknown, or expands too far
  }
  const locate = (at: SettingPath): string => place(offsetOf(document, at));
  const validate = ajv.compile(schema);
  const problems = [
    ...typographicQuotes(document),
    ...(validate(written) ? [] : causes(validate.errors ?? []).map(describe)).map(({ at, message }) => ({
      offset: offsetOf(document, at),
      message,
    })),
  ].toSorted((a, b) => (a.offset ?? 0) - (b.offset ?? 0));
  if (problems.length > 0)
    return fail([...new Set(problems.map(({ offset, message }) => `${place(offset)}: ${message}`))]);
  return ok(new SettingsFile(written as Static<Schema>, path, locate));
}

export function loadSettings<Schema extends TSchema>(
  schema: Schema,
  path: string,
): Result<SettingsFile<Static<Schema>>, readonly string[]> {
  let content: string;
  try {
    content = readFileSync(path, 'utf8');
  } catch (error) {
    return fail([`cannot read ${path}: ${(error as Error).message}`]);
  }
  return readSettings(schema, content, path);
}

/** A section whose lines are all commented out has the value null. So does a list, which is dropped only if it may be empty. */
function withoutEmptySections(value: unknown, schema: SchemaPart): unknown {
  const parts = alternatives(schema);
  if (Array.isArray(value))
    return value.map((item) => withoutEmptySections(item, parts.find(({ items }) => items)?.items ?? {}));
  if (typeof value !== 'object' || value === null) return value;
  const known = Object.assign({}, ...parts.map(({ properties }) => properties)) as SchemaPart['properties'];
  const mayBeEmpty = ({ type, minItems = 0 }: SchemaPart): boolean =>
    type === 'object' || (type === 'array' && minItems === 0);
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, inner]) => {
      const part = known?.[name];
      if (part === undefined) return [[name, inner]];
      return inner === null && alternatives(part).some(mayBeEmpty) ? [] : [[name, withoutEmptySections(inner, part)]];
    }),
  );
}

const nameOf = (at: SettingPath): string => (at.length === 0 ? 'the file' : at.join('.'));

/** Where the setting's key is written; for a missing setting, that of the nearest section. */
function offsetOf(document: Document, at: SettingPath): number | undefined {
  if (at.length === 0) return undefined;
  const parent: unknown = document.getIn(at.slice(0, -1), true);
  const found: unknown = isMap(parent)
    ? parent.items.find(({ key }) => isScalar(key) && String(key.value) === String(at.at(-1)))?.key
    : document.getIn(at, true);
  return (isNode(found) ? found.range?.[0] : undefined) ?? offsetOf(document, at.slice(0, -1));
}

/** Finds typographic quotes. Text pasted from documents often has them, and YAML treats them as part of the value. */
function typographicQuotes(document: Document): readonly { offset: number | undefined; message: string }[] {
  const found: { offset: number | undefined; message: string }[] = [];
  visit(document, {
    Scalar(_key, { type, value, range }) {
      if (type === 'PLAIN' && typeof value === 'string' && /^[“”„‘’]|[“”]$/.test(value))
        found.push({ offset: range?.[0], message: `${value} has typographic quotes; use plain quotes (") or none` });
    },
  });
  return found;
}

/** Drops the errors of individual alternatives if none of them matches. */
function causes(errors: readonly ErrorObject[]): readonly ErrorObject[] {
  const choices = errors.filter(({ keyword }) => keyword === 'anyOf');
  return errors.filter(({ schemaPath }) => !choices.some((choice) => schemaPath.startsWith(`${choice.schemaPath}/`)));
}

interface SchemaPart {
  readonly description?: string;
  readonly type?: string;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly SchemaPart[];
  readonly properties?: Readonly<Record<string, SchemaPart>>;
  readonly items?: SchemaPart;
  readonly minItems?: number;
  readonly minimum?: number;
  readonly maximum?: number;
}

function describe(error: ErrorObject): { readonly at: SettingPath; readonly message: string } {
  const { keyword, params, data } = error as ErrorObject<string, Record<string, string | number>>;
  const schema = error.parentSchema as SchemaPart;
  const at = error.instancePath
    .split('/')
    .slice(1)
    .map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'));
  const name = nameOf(at);
  const problemOf = (message: string): ReturnType<typeof describe> => ({ at, message: `${name} ${message}` });
  switch (keyword) {
    case 'additionalProperties': {
      const unknown = String(params['additionalProperty']);
      const known = Object.keys(schema.properties ?? {});
      const near = nearest(unknown, known);
      const hint = near === undefined ? `valid settings are ${known.join(', ')}` : `did you mean "${near}"?`;
      return { at: [...at, unknown], message: `${name} has no setting "${unknown}"; ${hint}` };
    }
    case 'required':
      return problemOf(`is missing the required setting "${params['missingProperty']}"`);
    case 'minItems':
    case 'minProperties':
    case 'minLength':
      return problemOf('must not be empty');
    case 'maxItems':
    case 'maxProperties':
      return problemOf(`must have at most ${params['limit']} entries`);
    case 'maxLength':
      return problemOf(`must have at most ${params['limit']} characters`);
    default:
      if (data === null) return problemOf(`has no value; it must be ${expected(schema)}, or be removed`);
      return problemOf(`must be ${expected(schema)}${found(data, schema)}`);
  }
}

const alternatives = (schema: SchemaPart): readonly SchemaPart[] =>
  schema.anyOf?.flatMap(alternatives) ?? schema.enum?.map((value) => ({ const: value })) ?? [schema];

const typeNames: Readonly<Record<string, string>> = {
  string: 'text',
  boolean: 'true or false',
  array: 'a list, such as [a, b]',
  object: 'a section of indented "name: value" lines',
};

function expected(schema: SchemaPart): string {
  if (schema.description !== undefined) return schema.description;
  const words = alternatives(schema).map((part) => {
    if ('const' in part) return String(part.const);
    const { type = '', minimum, maximum } = part;
    if (type !== 'integer') return part.description ?? typeNames[type] ?? type;
    return maximum === undefined ? `an integer of at least ${minimum}` : `an integer from ${minimum} to ${maximum}`;
  });
  return new Intl.ListFormat('en', { type: 'disjunction' }).format(words);
}

/** Describes the invalid value and suggests a fix. */
function found(data: unknown, schema: SchemaPart): string {
  if (typeof data === 'object') return Array.isArray(data) ? ', not a list' : ', not a section';
  if (typeof data !== 'string') {
    const value = JSON.stringify(data);
    return schema.type === 'string'
      ? `; put ${value} in quotes, or YAML reads it as a ${typeof data}`
      : `, not ${value}`;
  }
  const words = alternatives(schema).flatMap((part) => (typeof part.const === 'string' ? [part.const] : []));
  const near = nearest(data, words);
  if (near !== undefined) return `, not "${data}"; did you mean ${near}?`;
  const isQuoted =
    schema.type === 'integer' ? /^\d+$/.test(data) : schema.type === 'boolean' && /^(?:true|false)$/.test(data);
  // A URL may hold a password.
  return data.includes('@') ? '' : `, not "${data.slice(0, 80)}"${isQuoted ? '; remove the quotes' : ''}`;
}
