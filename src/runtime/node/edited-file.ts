import type { EditedFile } from '../files.ts';
import { openDurable, syncDurable } from './durable-file.ts';

/** Opens a file for changes in place, and closes it when `work` has ended. */
export async function editFile(
  path: string,
  work: (file: EditedFile) => Promise<void>,
): Promise<void> {
  const file = await openDurable(path, 'r+');
  try {
    await work({
      size: (await file.stat()).size,
      read: async (at, buffer) => {
        let done = 0;
        while (done < buffer.length) {
          const { bytesRead } = await file.read(buffer, done, buffer.length - done, at + done);
          if (bytesRead === 0) break;
          done += bytesRead;
        }
        return done;
      },
      write: async (at, bytes) => {
        for (let done = 0; done < bytes.length;)
          done += (await file.write(bytes, done, bytes.length - done, at + done)).bytesWritten;
      },
      truncate: (size) => file.truncate(size),
      sync: () => syncDurable(file, 'datasync'),
    });
  } finally {
    await file.close();
  }
}
