/** Secret handling, for the packages that print configurations and commands. */
export { hidden, isSecretName, secretsIn, withoutSecrets } from '@systole/cib';
