import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';

import { Memberlist } from '../../../src/cluster/index.ts';
import type { PushPullMessage, StreamMessage } from '../../../src/codec/index.ts';
import { createStreamReader, encodeStreamMessage } from '../../../src/codec/index.ts';
import type { SuiteRow } from '../suite/row.ts';
import type { UndoList } from '../system/undo.ts';

/*
 * Our Noise against `github.com/flynn/noise`. Each end dials once, and each push/pull is large enough for several frames,
 * and for records of two Noise messages.
 */

const LABEL = 'shop';
const STATE_BYTES = 150_000;

export const NOISE_ROW: SuiteRow = {
  title: 'noise | flynn-noise | each side dials the other, and they exchange records',
  family: 'noise',
  build: { name: 'flynn-noise', source: './noise', tags: '' },
  needs: ['go'],
  company: 'waits',
  play: async (program, undo) =>
    exchange(program, undo)
      .finally(() => undo.run())
      .then(
        () => ({ failure: null, note: '', seen: [] }),
        (error: unknown) => ({ failure: String(error), note: '', seen: [] }),
      ),
};

async function exchange(program: string, undo: UndoList): Promise<void> {
  const key = randomBytes(32);
  const ours = new Uint8Array(randomBytes(STATE_BYTES));
  const theirs = new Uint8Array(randomBytes(STATE_BYTES));
  let merged = Promise.withResolvers<Uint8Array>();
  const member = await Memberlist.create(
    {
      bindAddress: '127.0.0.1',
      bindPort: 0,
      label: LABEL,
      compression: false,
      encryption: { keys: [key] },
    },
    { user: { localState: () => ours, mergeRemoteState: (state) => merged.resolve(state) } },
  );
  undo.add(() => member.close());
  const message: StreamMessage = { type: 'pushPull', join: true, nodes: [], userState: theirs };
  const start = (role: string, port: number): (() => Promise<string>) => {
    const args = [role, `127.0.0.1:${port}`, key.toString('hex'), LABEL];
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    undo.add(() => void child.kill());
    child.stdin.end(Buffer.concat([...encodeStreamMessage(message)]));
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    return async () => {
      const line = await lines.next();
      return line.done === true ? assert.fail(`the Go end has failed to ${role}`) : line.value;
    };
  };
  const check = async (hex: string): Promise<void> => {
    const reader = createStreamReader();
    reader.push(Buffer.from(hex, 'hex'));
    const { nodes, userState } = reader.message as PushPullMessage;
    assert.deepEqual([nodes[0]?.name, new Uint8Array(userState)], [member.name, ours]);
    assert.deepEqual(new Uint8Array(await merged.promise), theirs);
  };

  await check(await start('dial', member.localMember.port)());

  merged = Promise.withResolvers();
  const nextLine = start('listen', 0);
  const joined = member.join([`127.0.0.1:${await nextLine()}`]);
  const [request] = await Promise.all([nextLine(), joined]);
  await check(request);
}
