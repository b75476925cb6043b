/** Options of `postgresql setup`, `mariadb setup` and `redis setup`. */
import { type DatabaseName, hasOption } from '@systole/services/databases/kinds';
import { optionKeys, serviceOptions } from '@systole/services/definition/options';
import { rowsOf } from './service.ts';

export const databaseSetupOptions = (kind: DatabaseName) =>
  [
    ...optionKeys
      .filter((key) => key === 'ip' || key === 'nic' || serviceOptions[key].requires?.includes('database') === true)
      .filter((key) => hasOption(kind, key))
      .flatMap(rowsOf),
    ['--name NAME', `name of the service (default: ${kind})`],
  ] as const;
