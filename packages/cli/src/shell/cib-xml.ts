/** Parses a user-supplied CIB in Pacemaker XML. */
import { importCib, type Imported } from '@systole/cib';
import { SystoleError } from '@systole/kernel';

/** @throws SystoleError `invalid` with the file name and line number. */
export function readCibXml(text: string, name: string): Imported {
  const result = importCib(text);
  if (result.ok) return result.value;
  const { line, message } = result.error;
  throw new SystoleError('invalid', `${name}${line === undefined ? '' : `:${line}`}: ${message}`);
}
