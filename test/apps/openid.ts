import assert from 'node:assert/strict';
import { generateKeyPairSync, randomUUID, sign } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TestContext } from 'node:test';

import { App, HOST, LIMIT_MS } from './app.ts';

const RECIPE = /^## Back-channel logout[^]*?^```js\n([^]*?)^```$/m;
const LOGOUT_EVENTS = { 'http://schemas.openid.net/event/backchannel-logout': {} };

/** Starts an identity provider. Its authorization codes are the ID tokens themselves. */
async function startProvider(t: TestContext) {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const answerTo = (path: string | undefined, form: URLSearchParams): object => {
    if (path === '/keys') return { keys: [publicKey.export({ format: 'jwk' })] };
    if (path === '/token')
      return { id_token: form.get('code'), access_token: 'unused', token_type: 'Bearer' };
    return {
      issuer,
      authorization_endpoint: `${issuer}/authorize`,
      token_endpoint: `${issuer}/token`,
      jwks_uri: `${issuer}/keys`,
      response_types_supported: ['code'],
      id_token_signing_alg_values_supported: ['RS256'],
    };
  };
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      response.setHeader('content-type', 'application/json');
      response.end(JSON.stringify(answerTo(request.url, new URLSearchParams(body))));
    });
  });
  await once(server.listen(0, HOST), 'listening');
  t.after(() => void server.close());
  const issuer = `http://${HOST}:${(server.address() as AddressInfo).port}`;
  const tokenOf = (claims: object): string => {
    const iat = Math.floor(Date.now() / 1_000);
    const parts = [
      { alg: 'RS256' },
      { iss: issuer, aud: 'shop', iat, exp: iat + 600, jti: randomUUID(), ...claims },
    ];
    const signed = parts
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.');
    return `${signed}.${sign('sha256', Buffer.from(signed), privateKey).toString('base64url')}`;
  };
  return { issuer, tokenOf };
}

function cookiesOf({ headers }: Response): string {
  return headers
    .getSetCookie()
    .map((line) => line.split(';')[0])
    .join('; ');
}

async function userAt(url: string, cookie: string): Promise<unknown> {
  const response = await fetch(url, { headers: { cookie }, redirect: 'manual' });
  return response.json();
}

/** Runs the manual's recipe for back-channel logouts with express-openid-connect. */
export async function openid(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'test/apps/openid', tarball);
  const { issuer, tokenOf } = await startProvider(t);
  const recipe = RECIPE.exec(readFileSync('docs/use/sessions.md', 'utf8'))![1]!;
  const start = async (code: string) => {
    writeFileSync(join(app.folder, 'recipe.mjs'), code);
    const child = app.start([process.execPath, 'main.mjs'], { ISSUER: issuer });
    const [, url = ''] = await child.prints(/listening on (\S+)\n/, LIMIT_MS);
    return { child, url };
  };
  const logIn = async (url: string, sub: string): Promise<string> => {
    const begun = await fetch(`${url}/login`, { redirect: 'manual' });
    const query = new URL(begun.headers.get('location')!).searchParams;
    const code = tokenOf({ sub, sid: `sid of ${sub}`, nonce: query.get('nonce') });
    const ended = await fetch(`${url}/callback?code=${code}&state=${query.get('state')}`, {
      headers: { cookie: cookiesOf(begun) },
      redirect: 'manual',
    });
    assert.equal(ended.status, 302, await ended.text());
    return cookiesOf(ended);
  };
  const logOut = async (url: string, claims: object): Promise<void> => {
    const body = new URLSearchParams({
      logout_token: tokenOf({ events: LOGOUT_EVENTS, ...claims }),
    });
    const response = await fetch(`${url}/backchannel-logout`, { method: 'POST', body });
    assert.equal(response.status, 204, await response.text());
  };
  const [a, b] = [await start(recipe), await start(recipe)];

  await t.test(
    'a back-channel logout holds on the other replica, and the user can log in again',
    async () => {
      const bob = await logIn(a.url, 'bob');
      for (const claims of [{ sub: 'ann' }, { sid: 'sid of ann' }, { sub: 'ann' }]) {
        const ann = await logIn(a.url, 'ann');
        assert.equal(await userAt(b.url, ann), 'ann');
        await logOut(b.url, claims);
        assert.equal(await userAt(a.url, ann), null);
      }
      assert.equal(await userAt(b.url, bob), 'bob');
      assert.doesNotMatch(a.child.output + b.child.output, /WARN_USAGE/);
    },
  );

  await t.test('it also holds for sessions without an absolute duration', async () => {
    const { url } = await start(recipe.replace('session: {', '$& absoluteDuration: false,'));
    const cy = await logIn(url, 'cy');
    await logOut(url, { sub: 'cy' });
    assert.equal(await userAt(a.url, cy), null);
  });

  await t.test('without a table for the logouts, a warning names the option', async () => {
    const { child, url } = await start(recipe.replace('{ store: logoutStore }', 'true'));
    await logIn(url, 'dan');
    await logOut(url, { sub: 'dan' });
    await child.prints(/backchannelLogout\.store/, LIMIT_MS);
  });
}
