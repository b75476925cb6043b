/** Verifies passwords with PAM. A check can take seconds and blocks the calling process. */
import { callC, ifAvailable, type Call, type Native } from './library.ts';

/** From <security/pam_appl.h>. */
const silent = 0x8000;
const noEmptyPassword = 0x0001;
const success = 0;
/** PAM_AUTH_ERR and PAM_USER_UNKNOWN. They get the same message, so that it does not reveal which users exist. */
const wrong: readonly number[] = [7, 10];
const conversationFailed = 19;
const remoteHostItem = 4;
const promptHidden = 1;
const promptShown = 2;
/**
 * Size of `struct pam_response`: a string pointer and an unused integer. `struct pam_message` starts with its style.
 */
const responseBytes = 16;
const pointerBytes = 8;

/**
 * Returns PAM's error message, or undefined on success. `from` is the client's address, for modules such as pam_access.
 */
export type CheckPassword = (service: string, user: string, password: string, from: string) => string | undefined;

export const pamLibrary = 'libpam.so.0';

export const passwordCheck = (): Promise<Native<CheckPassword>> =>
  ifAvailable(
    callC((pam, koffi) => {
      const c = koffi.load('libc.so.6');
      // PAM frees the responses, so they must come from the C allocator.
      const allocate = c.func('void *calloc(size_t, size_t)');
      const copy = c.func('void *strdup(const char *)');
      const conversation = koffi.proto('int systole_conversation(int, void *, void *, void *)');
      koffi.struct('systole_pam_conv', { conv: koffi.pointer(conversation), data: 'void *' });
      const start = pam.func('int pam_start(const char *, const char *, systole_pam_conv *, _Out_ void **)');
      const setItem = pam.func('int pam_set_item(void *, int, const char *)');
      const authenticate = pam.func('int pam_authenticate(void *, int)') as Call;
      const checkAccount = pam.func('int pam_acct_mgmt(void *, int)') as Call;
      const end = pam.func('int pam_end(void *, int)') as Call;
      const explain = pam.func('const char *pam_strerror(void *, int)');

      return (service, user, password, from) => {
        const answer = (count: number, messages: unknown, responses: unknown): number => {
          const given: unknown = allocate(count, responseBytes);
          for (let at = 0; at < count; at += 1) {
            const message: unknown = koffi.decode(messages, at * pointerBytes, 'void *');
            const style: unknown = koffi.decode(message, 'int');
            const text = style === promptHidden ? password : style === promptShown ? user : undefined;
            if (text !== undefined) koffi.encode(given, at * responseBytes, 'void *', copy(text));
          }
          koffi.encode(responses, 'void *', given);
          return given === null ? conversationFailed : success;
        };
        const conv = koffi.register(answer, koffi.pointer(conversation));
        const handles: unknown[] = [null];
        try {
          let code = start(service, user, { conv, data: null }, handles) as number;
          if (code !== success) return `pam_start failed (${code})`;
          const [handle] = handles;
          code = setItem(handle, remoteHostItem, from) as number;
          if (code === success) code = authenticate(handle, silent | noEmptyPassword);
          if (code === success) code = checkAccount(handle, silent);
          const problem = wrong.includes(code) ? 'wrong name or password' : String(explain(handle, code));
          end(handle, code);
          return code === success ? undefined : problem;
        } finally {
          koffi.unregister(conv);
        }
      };
    }, pamLibrary),
  );
