import { readAgentMessage } from '../../../src/add-ons/gateway/messages.ts';
import { readRelayCall } from '../../../src/add-ons/gateway/relay.ts';
import { CodecError } from '../../../src/runtime/errors.ts';
import { utf8 } from '../samples.ts';
import type { FuzzTarget } from '../target.ts';

/** Targets for messages from agents to a gateway. */
export function agentTargets(): FuzzTarget[] {
  const hello = { token: 'secret', state: { page: '/' }, session: 's1', dial: 1 };
  const messages = [
    { hello },
    { beat: 1 },
    { state: [1, null] },
    { ask: 7, body: { want: 'work' } },
  ];
  return [
    {
      name: 'message of an agent',
      seeds: messages.map((message) => utf8(JSON.stringify(message))),
      run: (bytes) => {
        const message = readAgentMessage(new TextDecoder().decode(bytes));
        if (message === null) throw new CodecError('ERR_CODEC_MALFORMED', 'invalid agent message');
        return message;
      },
    },
    relayTarget('call between gateways', readRelayCall, [
      { kind: 'ask', id: 'a', body: [] },
      { kind: 'remove', id: 'a' },
    ]),
  ];
}

function relayTarget(
  name: string,
  read: (value: unknown) => object,
  samples: readonly object[],
): FuzzTarget {
  return {
    name,
    seeds: samples.map((sample) => utf8(JSON.stringify(sample))),
    run: (bytes) => {
      try {
        return read(JSON.parse(new TextDecoder().decode(bytes)));
      } catch (error) {
        if (!(error instanceof SyntaxError) && !/invalid relay/.test(String(error))) throw error;
        throw new CodecError('ERR_CODEC_MALFORMED', 'invalid relay message');
      }
    },
  };
}
