import type { ForgetLine } from '../../../networkdb/index.ts';
import type { Survey } from '../../survey/index.ts';
import { answeredOf, collect, counted, mapSome, named } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import type { Cluster } from '../connect.ts';
import { EXIT, Failure } from '../failure.ts';
import { printResult, tellNotes } from '../output.ts';
import { etcdUrls, withStore } from '../store.ts';

/** `networkdb forget`: drops a failed member that will not return. */
export const forget: Command = {
  summary: 'stops listing and calling a failed member, in etcd too',
  words: 'MEMBER',
  wordCount: [1, 1],
  details:
    'The member no longer counts for the majority that a revocation needs, so use this only if it is gone for good.\nIf it starts again, it joins as usual.',
  flags: { etcd: 'URL of the etcd that lists it (default: the one in NETWORKDB_SEEDS, if any)' },
  run: async (context) => {
    const { options, terminal } = context;
    const [name = ''] = options.words;
    const cluster = await context.session();
    const survey = await cluster.surveyor.survey();
    const member = survey.members.find((one) => one.name === name);
    if (member !== undefined && (member.isRunning || !['dead', 'left'].includes(member.state))) {
      throw new Failure(EXIT.problem, `${name} has not failed, or is still running: stop it first`);
    }
    const { forgottenBy, missing } = await tellAll(cluster, survey, name);
    const urls = etcdUrls(options.flags.etcd ?? []);
    const inEtcd =
      urls.length === 0
        ? null
        : await withStore(urls, terminal, async (store) => {
            if (await store.forget(name)) return 'forgotten';
            return [...(await store.nodes())].some((node) => node.name === name)
              ? 'kept'
              : 'absent';
          });
    const wasInEtcd = inEtcd === 'forgotten';
    if (inEtcd === 'kept') {
      tellNotes(terminal, [
        `etcd still lists ${name} as running: repeat this command once its lease has ended`,
      ]);
    } else if (inEtcd === 'absent') {
      tellNotes(terminal, [`etcd does not list ${name} under this prefix`]);
    }
    if (member === undefined && forgottenBy === 0 && !wasInEtcd) {
      throw new Failure(EXIT.problem, `there is no failed member ${JSON.stringify(name)}`);
    }
    await printResult(context, { name, forgottenBy, missing, wasInEtcd }, [
      `${name} was forgotten by ${counted(forgottenBy, 'member')}${wasInEtcd ? ' and by etcd' : ''}`,
    ]);
    if (missing.length === 0) return inEtcd === 'kept' ? EXIT.problem : EXIT.fine;
    tellNotes(terminal, [`${named(missing)} did not answer, or cannot forget a member`]);
    return EXIT.problem;
  },
};

async function tellAll(
  { client }: Cluster,
  survey: Survey,
  name: string,
): Promise<{ forgottenBy: number; missing: readonly string[] }> {
  const able = answeredOf(survey);
  const told = new Set<string>();
  let forgottenBy = 0;
  await mapSome(able, WIDTH, async (member) => {
    const [line] = await collect<ForgetLine>(client.ask(member.via, { ask: 'forget', name })).catch(
      () => [],
    );
    if (line !== undefined) told.add(member.name);
    if (line?.wasFailed === true) forgottenBy += 1;
  });
  const others = survey.members.filter(
    (one) => one.isRunning && one.canAnswer && !told.has(one.name),
  );
  return { forgottenBy, missing: others.map((one) => one.name) };
}

const WIDTH = 64;
