/** Removes the secrets from the files of `systole report`. */
import { type Cib, echoesInCib, maskCib, withoutCredentials } from '@systole/cib';

/** Returns a function that masks the cluster's secrets where logs and exit reasons quote other programs. */
export function outputMask(cib: Cib): (output: string) => string {
  const secrets = echoesInCib(cib);
  return (output) => withoutCredentials(output, secrets);
}

export function shareableCib(cib: Cib): Cib {
  const [masked, maskOutput] = [maskCib(cib), outputMask(cib)];
  const status = JSON.stringify(masked.status, (key, value: unknown) =>
    key === 'exitReason' && typeof value === 'string' ? maskOutput(value) : value,
  );
  return { ...masked, status: JSON.parse(status) as Cib['status'] };
}
