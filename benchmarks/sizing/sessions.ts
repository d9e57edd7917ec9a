import { createHash } from 'node:crypto';

/* Sessions that are the same in every run. Random tokens, which hardly compress, make up nearly half of each. */

export const SESSION_LIFE_MS = 86_400_000;
const TOKEN_SHARE = 0.45;
const ID_BYTES = 24;
/** A smaller value has only a token and a cart. */
const MIN_BYTES_WITH_USER = 600;

/** How many sessions a table holds, and about how many bytes each has as JSON. */
export interface TableSize {
  readonly entries: number;
  readonly bytes: number;
}

/** The session with a number. One in eight has a name that is not ASCII. */
export function sessionOf(number: number, bytes: number): { id: string; data: object } {
  const noise = createHash('shake128', { outputLength: ID_BYTES + bytes })
    .update(`${number}`)
    .digest();
  const cart: object[] = [];
  const data = {
    ...(bytes >= MIN_BYTES_WITH_USER && {
      cookie: { originalMaxAge: SESSION_LIFE_MS, httpOnly: true, secure: true, path: '/' },
      user: {
        name: number % 8 === 0 ? 'Zoë Sánchez' : 'Kim Carter',
        email: `visitor${number}@example.com`,
        roles: ['customer'],
      },
    }),
    token: noise.toString('base64url', ID_BYTES).slice(0, TOKEN_SHARE * bytes),
    cart,
  };
  for (let left = bytes - JSON.stringify(data).length; left > 20;) {
    const drawn = noise.readUInt32BE(noise.length - 4 * (cart.length + 1));
    const item = { article: `A-${drawn % 5_000}`, cents: drawn >>> 19 };
    cart.push(item);
    left -= JSON.stringify(item).length + 1;
  }
  return { id: noise.toString('base64url', 0, ID_BYTES), data };
}
