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
  const survey = await surveyor.inquire();
  const tests = await runTests(client, survey);
  const diagnosis = diagnose(survey, tests, { label: secrets.label, showsKeys: true });
  const notes = [...diagnosis.notes, ...untestedNotes(survey)];
  if (!options.isJson) tellNotes(terminal, notes);
  return { ...diagnosis, notes, survey };
}
