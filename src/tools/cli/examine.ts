import type { Diagnosis, Survey } from '../survey/index.ts';
import { diagnose, runTests } from '../survey/index.ts';
import type { CommandContext } from './command.ts';
import { tellNotes, untestedNotes } from './output.ts';

/** Surveys, tests and judges the cluster, and prints what could not be checked. */
export async function examine({
  session,
  options,
  terminal,
}: CommandContext): Promise<Diagnosis & { readonly survey: Survey }> {
  const { client, secrets, surveyor } = await session();
  const look = async (): Promise<{ survey: Survey; diagnosis: Diagnosis }> => {
    const survey = await surveyor.inquire();
    const tests = await runTests(client, survey);
    return {
      survey,
      diagnosis: diagnose(survey, tests, { label: secrets.label, showsKeys: true }),
    };
  };
  let { survey, diagnosis } = await look();
  // A look takes seconds while a cached DNS answer lists stopped members. A member that leaves meanwhile, as in
  // a rollout, seems not to answer, and its paths seem blocked.
  for (let looks = 1; looks < MAX_LOOKS && diagnosis.findings.length > 0; looks += 1) {
    if (!(await surveyor.hasAnyLeft(survey))) break;
    ({ survey, diagnosis } = await look());
  }
  const notes = [...diagnosis.notes, ...untestedNotes(survey)];
  if (!options.isJson) tellNotes(terminal, notes);
  return { ...diagnosis, notes, survey };
}

const MAX_LOOKS = 4;
