/**
 * Building blocks for the schemas of all sections. The size limits are generous: they stop accidents and attacks, not
 * real configurations.
 */
import { type Static, type TObject, type TProperties, type TSchema, Type } from 'typebox';
import { valueLengthMax } from '../model/attributes.ts';
import { INFINITY } from '../model/score.ts';

/** Ids, names and keywords. 1,024 characters exceed the length of any file name. */
export const word = Type.String({ minLength: 1, maxLength: 1024 });

export const text = Type.String({ maxLength: valueLengthMax });

export const flag = Type.Boolean();
export const count = Type.Integer({ minimum: -1, maximum: Number.MAX_SAFE_INTEGER });
export const score = Type.Integer({ minimum: -INFINITY, maximum: INFINITY });

/** A list with a size limit far above that of any real cluster. */
export const list = <Element extends TSchema>(element: Element) => Type.Array(element, { maxItems: 200_000 });

/** An object that rejects unknown fields. */
export const object = <Properties extends TProperties>(properties: Properties): TObject<Properties> =>
  Type.Object(properties, { additionalProperties: false });

export const optional = Type.Optional;

export const words = <const Values extends readonly string[]>(...values: Values) =>
  Type.Unsafe<Values[number]>({ type: 'string', enum: values });

/** Raw XML attributes by name, for elements that only their consumer interprets. */
export const texts = Type.Record(Type.String(), text);

/** All schemas that are referred to by name. The validator registers them. */
export const named: TSchema[] = [];

/**
 * Names a schema and returns a reference to it. A named schema is compiled once instead of at every use, which makes
 * compiling the whole schema a hundred times faster.
 */
export function name<Schema extends TSchema>(id: string, schema: Schema) {
  named.push({ ...schema, $id: id });
  return reference<Static<Schema>>(id);
}

/** Refers to a schema by name. The schema may be defined later. */
export const reference = <T>(id: string) => Type.Unsafe<T>({ $ref: id });

/** The type that a schema describes, deeply read-only like the model types. */
export type Described<Schema extends TSchema> = DeepReadonly<Static<Schema>>;

type DeepReadonly<T> = T extends readonly (infer Element)[]
  ? readonly DeepReadonly<Element>[]
  : T extends object
    ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> }
    : T;
