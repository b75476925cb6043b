/**
 * Checks one password with PAM. It is a separate process because the check can take seconds and runs third-party
 * modules.
 */
import { existsSync } from 'node:fs';
import process from 'node:process';
import { passwordCheck } from '@systole/linux/native/pam';
import { setProcessName } from '@systole/linux/system/process-name';
import type { PasswordAnswer, PasswordQuestion } from './passwords.ts';

setProcessName('systole-pam');

/** The PAM service `systole` is used if it is configured; otherwise the rules for SSH logins apply. */
const services = ['systole', 'sshd'];

process.once('message', (message) => {
  const { user, password, from } = message as PasswordQuestion;
  void passwordCheck().then(({ calls, problem }) => {
    const service = services.find((name) => existsSync(`/etc/pam.d/${name}`)) ?? 'other';
    const refused = calls === undefined ? problem : calls(service, user, password, from);
    const answer: PasswordAnswer = refused === undefined ? {} : { problem: refused };
    process.send?.(answer, () => process.exit());
  });
});
// The daemon has exited.
process.on('disconnect', () => process.exit());
