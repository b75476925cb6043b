/** The declaration of a route. The routes themselves are in `routes.ts`. */
import type { Static } from 'typebox';
import type { requestLimits } from './request-limits.ts';
import type { RequestKind, requestSchemas } from './requests.ts';

/** What a caller needs while ACLs are enabled. Only `root` also applies while they are disabled. */
export type Permission =
  | 'none'
  /** The handler omits what the caller's roles hide. */
  | 'filtered'
  /** Read access to the whole CIB, for data that cannot be filtered. */
  | 'read'
  /** Write access to the whole CIB. */
  | 'write'
  /** Access to whatever the request affects, which is checked when the handler executes it. */
  | 'targets'
  | 'root';

/** Carries a type for the compiler and for the OpenAPI generator. The field does not exist at run time. */
interface Typed<T> {
  readonly type?: T;
}

export type TypeOf<Declared, Part extends keyof Route> = Declared extends Record<Part, Typed<infer T>> ? T : unknown;

export interface Route {
  readonly method: 'GET' | 'POST';
  /** A path parameter is written as `{name}`. */
  readonly path: string;
  /** An imperative without a full stop. */
  readonly summary: string;
  readonly permission: Permission;
  /** Completes "USER may not …" when permission is denied. Defaults to the summary. */
  readonly action?: string;
  readonly parameters?: { readonly descriptions: Readonly<Record<string, string>> };
  readonly request?: { readonly schema: RequestKind };
  /** The size limit of the request body. Defaults to `command`. */
  readonly limit?: keyof typeof requestLimits;
  readonly response?: Typed<unknown>;
  /** The media type of the response, and of a POST request, if it is not JSON. */
  readonly mediaType?: string;
  /** How long the client waits for the response, if not for the transport's default. */
  readonly timeoutMs?: number | ((input: never) => number | undefined);
  /** Served on the monitoring port, either as well as on the Unix socket or only there. */
  readonly monitoring?: 'also' | 'only';
  /** Further status codes whose response is plain text, with their meaning. */
  readonly statuses?: Readonly<Record<number, string>>;
}

/** Declares the query and path parameters, each with its description. */
export const parameters = <T>(
  descriptions: Readonly<Record<keyof T, string>>,
): Typed<T> & { readonly descriptions: Readonly<Record<keyof T, string>> } => ({ descriptions });

/** Declares a JSON request body, and the entry of `requestSchemas` that validates it. The two must match. */
export const body = <T>(schema: SchemasFor<T>): Typed<T> & { readonly schema: SchemasFor<T> } => ({ schema });

/** Declares a JSON response. */
export const json = <T>(): Typed<T> => ({});

/** The schemas that accept every `T`, and that have the same fields. A schema may leave nested values unchecked. */
type SchemasFor<T> = string extends keyof T
  ? 'empty'
  : { [Kind in RequestKind]: Matches<T, Accepted<Kind>> extends true ? Kind : never }[RequestKind];

type Matches<T, Schema> = [T, Fields<Schema>, keyof T, keyof Schema] extends [
  DeepReadonly<Schema>,
  Fields<T>,
  keyof Schema,
  keyof T,
]
  ? true
  : false;

type Accepted<Kind extends RequestKind> = Static<(typeof requestSchemas)[Kind]>;
type Fields<T> = { [Name in keyof T]: unknown };
type DeepReadonly<T> = T extends object ? { readonly [Name in keyof T]: DeepReadonly<T[Name]> } : T;
