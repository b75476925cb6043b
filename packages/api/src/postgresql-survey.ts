/** What `postgresql setup` asks the members about their servers. The answers are declared in `procedures/src/task.ts`. */
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

export interface PostgresqlSurveyRequest {
  /** A request with the same ID returns the result of the same inspection. */
  readonly id: string;
  /** The members that answer. */
  readonly nodes: readonly string[];
  /** `data`, `primary` and `standby` start a stopped server for the inspection, without listening on the network. */
  readonly question: 'data' | 'primary' | 'standby' | 'member' | 'encryption';
  /** The ID of the primitive, which need not exist yet. */
  readonly resource: string;
  /** Its parameters. `data` uses `cluster` instead. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** Debian's database cluster, such as `15/main`. */
  readonly cluster?: string;
  /** The networks of the clients. */
  readonly networks?: readonly string[];
  /** The locations of the primary's tablespaces. */
  readonly tablespaces?: readonly string[];
}

const text = Type.String({ maxLength: 4096 });
const texts = Type.Array(text, { maxItems: 256 });

export const postgresqlSurveySchema = strictObject({
  id: Type.String({ maxLength: 64 }),
  nodes: texts,
  question: Type.Enum(['data', 'primary', 'standby', 'member', 'encryption']),
  resource: Type.String({ pattern: '^[^/\\s]{1,200}$' }),
  parameters: Type.Optional(Type.Record(Type.String(), text)),
  cluster: Type.Optional(text),
  networks: Type.Optional(texts),
  tablespaces: Type.Optional(texts),
});
