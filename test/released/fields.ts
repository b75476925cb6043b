/** Describes JSON by its fields and types, either from a schema or from a sample response. */
import type { Json } from './compare.ts';

interface Schema {
  readonly type?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly Schema[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly patternProperties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: boolean | Schema;
  readonly items?: Schema;
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
}

/** The fields that a schema accepts. Optional ones end in `?`. */
export function acceptedFields(given: object): Json {
  const schema = given as Schema;
  if (schema.$defs !== undefined) {
    const { $defs, ...rest } = schema;
    const parts = Object.entries($defs).map(([name, part]) => [name, acceptedFields(part)] as const);
    return { schema: acceptedFields(rest), ...Object.fromEntries(parts) };
  }
  if (schema.$ref !== undefined) return schema.$ref;
  if ('const' in schema) return `= ${String(schema.const)}`;
  if (schema.enum !== undefined) return alternatives(schema.enum.map((value) => ({ const: value })));
  if (schema.anyOf !== undefined) return alternatives(schema.anyOf);
  if (schema.items !== undefined) return { each: acceptedFields(schema.items) };
  const { required = [], additionalProperties: more } = schema;
  const fields = Object.entries(schema.properties ?? {}).map(
    ([name, part]) => [required.includes(name) ? name : `${name}?`, acceptedFields(part)] as const,
  );
  const free = [...Object.values(schema.patternProperties ?? {}), ...(typeof more === 'object' ? [more] : [])];
  if (fields.length + free.length > 0)
    return Object.fromEntries([...fields, ...free.map((part) => ['*', acceptedFields(part)] as const)]);
  return String(schema.type ?? 'anything');
}

/** Describes each alternative as optional, so that a new one counts as an addition. */
const alternatives = (parts: readonly Schema[]): Json =>
  Object.fromEntries(
    parts.map((part, index) => {
      const { type, kind } = part.properties ?? {};
      const mark = (type?.const ?? kind?.const) as string | undefined;
      const fields = acceptedFields(part);
      if (typeof fields === 'string') return [`${fields}?`, true];
      return [`${mark === undefined ? `form ${index + 1}` : `= ${mark}`}?`, fields];
    }),
  );

/** Discriminator fields, whose values are part of the interface. */
const telling: ReadonlySet<string> = new Set(['format', 'type', 'kind', 'what', 'code']);

/** The fields of a response with their types. The elements of a list are merged into one description. */
export function shownFields(value: unknown, name = ''): Json {
  if (Array.isArray(value)) {
    const [first, ...others] = value.map((each) => shownFields(each));
    return first === undefined ? {} : { each: others.reduce(united, first) };
  }
  if (typeof value === 'object' && value !== null) {
    const fields = Object.entries(value).filter(([, each]) => each !== undefined);
    return Object.fromEntries(fields.map(([key, each]) => [key, shownFields(each, key)] as const));
  }
  if (telling.has(name) && typeof value === 'string') return `= ${value}`;
  return value === null ? 'null' : typeof value;
}

/** Merges two descriptions. An empty list contributes nothing about its elements. */
function united(one: Json, other: Json): Json {
  if (typeof one === 'object' && one !== null && typeof other === 'object' && other !== null) {
    const [left, right] = [one as Record<string, Json>, other as Record<string, Json>];
    const both = Object.entries(left).map(([name, value]) => {
      const beside = right[name];
      return [name, beside === undefined ? value : united(value, beside)] as const;
    });
    return { ...right, ...Object.fromEntries(both) };
  }
  const kinds = [one, other].flatMap((each) => (typeof each === 'string' ? each.split(' or ') : 'object'));
  return [...new Set(kinds)].toSorted().join(' or ');
}
