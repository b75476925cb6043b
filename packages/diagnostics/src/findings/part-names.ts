/** Marks the status rows of the resources that the `service` commands have created. */
import type { ResourceRow } from '@systole/api';
import { type Configuration, configuredNames } from '@systole/cib';

export function withPartNames(rows: readonly ResourceRow[], configuration: Configuration): readonly ResourceRow[] {
  const names = configuredNames(configuration);
  return rows.map((row) => {
    const partOf = names.partOf(row.id);
    return partOf === undefined ? row : { ...row, partOf };
  });
}
