/** A secret value. It prints as the mask in templates, JSON and logs, and only `reveal` returns its text. */

/** The text that replaces a secret. */
export const hidden = '******';

let textOf: (secret: Secret) => string;

export class Secret {
  readonly #text: string;
  /** Whether it is certainly a credential. An environment value or a header may also be an ordinary setting. */
  readonly isCredential: boolean;
  /** The name of the parameter or variable, where it has one. */
  readonly place: string;

  constructor(text: string, isCredential = true, place = '') {
    this.#text = text;
    this.place = place;
    this.isCredential = isCredential;
  }

  static {
    textOf = (secret) => secret.#text;
  }

  toString(): string {
    return hidden;
  }

  toJSON(): string {
    return hidden;
  }
}

/** `test/tidy/secrets.test.ts` lists the callers. */
export const reveal = (secret: Secret): string => textOf(secret);

/** Returns the text that stands for a secret in an output. */
export type Mask = (secret: Secret) => string;
