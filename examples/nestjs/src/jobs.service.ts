import { Injectable } from '@nestjs/common';
import { Cron, Interval } from '@nestjs/schedule';
import { CronCoordinator } from 'networkdb/cron';

/** Every replica has these timers, and each run happens on one of them. */
@Injectable()
export class JobsService {
  constructor(private readonly cron: CronCoordinator) {}

  @Cron('*/4 * * * * *')
  async report(): Promise<void> {
    await this.cron.run('report', () => console.log(`report at ${Date.now()}`), { everyMs: 4_000 });
  }

  @Interval(4_000)
  async sweep(): Promise<void> {
    await this.cron.run('sweep', () => console.log(`sweep at ${Date.now()}`), { everyMs: 4_000 });
  }
}
