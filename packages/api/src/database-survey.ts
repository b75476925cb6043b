/** What `redis setup` and `mariadb setup` ask the members about their servers. The answer is declared in `procedures/src/database-task.ts`. */
import { coreDatabaseNames } from '@systole/cib';
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

export interface DatabaseSurveyRequest {
  /** A request with the same ID returns the result of the same inspection. */
  readonly id: string;
  /** The members that answer. */
  readonly nodes: readonly string[];
  readonly kind: (typeof coreDatabaseNames)[number];
  /** The ID of the primitive, which need not exist yet. */
  readonly resource: string;
  /** Its parameters. Each member fills in those that describe the distribution's layout. */
  readonly parameters: Readonly<Record<string, string>>;
  /** Instead of the inspection, tries the agent's steps on a temporary server with the same settings. */
  readonly isRehearsal?: boolean;
}

const text = Type.String({ maxLength: 4096 });

export const databaseSurveySchema = strictObject({
  id: Type.String({ maxLength: 64 }),
  nodes: Type.Array(text, { maxItems: 256 }),
  kind: Type.Enum(coreDatabaseNames),
  resource: Type.String({ pattern: '^\\w[^/\\s]{0,199}$' }),
  parameters: Type.Record(Type.String(), text),
  isRehearsal: Type.Optional(Type.Boolean()),
});
