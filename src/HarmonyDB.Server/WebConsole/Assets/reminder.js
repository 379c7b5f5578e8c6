// Reminders, which are the items of queues named "reminders.TARGET".
import { utf8 } from './collection-format.js';
import { el } from './dom.js';
import { fromBase64, visible } from './format.js';
import { messageView } from './message.js';

export const holdsReminders = ({ kind, name }) => kind === 'queue' && name.startsWith('reminders.');

/** The message and the schedule in a queue's item; undefined if it is not a reminder. */
export function readReminder(payload) {
  try {
    const { Entity, Due, Period, Cron, Serializer, Manifest, Message } = JSON.parse(utf8(payload));
    if ([Due, Manifest, Message].some(text => typeof text !== 'string')) {
      return undefined;
    }
    const repeat = Cron ? `cron ${Cron.Expression} (${Cron.TimeZone})` : Period ? `every ${Period}` : 'once';
    return {
      message: { serializer: Cron?.Serializer ?? Serializer, manifest: Manifest, payload: fromBase64(Message) },
      schedule: [`Scheduled for ${Due}`, repeat, Entity && `entity ${Entity}`].filter(Boolean).join(' · '),
    };
  } catch {
    return undefined;
  }
}

export const reminderView = ({ message, schedule }) => [el('p.muted', {}, visible(schedule)), messageView(message)];
