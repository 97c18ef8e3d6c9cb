import axe from 'axe-core';
import type { Browser, Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { WAIT_MS_MAX } from '../../framework/launched-cluster.ts';

/** A browser tab with the console, operated by the names that a user sees. */
export class ConsolePage {
  readonly page: Page;
  /** What the browser has complained about: broken scripts, and what the policy of the page forbids. */
  readonly complaints: string[] = [];
  readonly #url: string;

  private constructor(page: Page, url: string) {
    this.page = page;
    this.#url = url;
    page.setDefaultTimeout(WAIT_MS_MAX);
    page.on('pageerror', ({ message }) => this.complaints.push(message));
    page.on('console', (message) => {
      if (/policy|trusted/i.test(message.text())) this.complaints.push(message.text());
    });
  }

  static async signIn(browser: Browser, url: string, key: string): Promise<ConsolePage> {
    const tab = new ConsolePage(await browser.newPage({ viewport: { width: 1280, height: 900 } }), url);
    await tab.open(`#key=${key}`);
    await tab.page.getByRole('region', { name: 'Health' }).waitFor();
    return tab;
  }

  /** The topmost dialog. */
  get dialog(): Locator {
    return this.page.getByRole('dialog').last();
  }

  async open(address: string): Promise<void> {
    await this.page.goto(`${this.#url}/${address}`);
  }

  navigate(view: string): Promise<void> {
    return this.page.getByRole('navigation').getByRole('link', { name: view, exact: true }).click();
  }

  seen(text: string | RegExp): Promise<void> {
    return this.page.getByText(text).first().waitFor();
  }

  /** The first table row that contains all the texts. */
  row(...texts: readonly (string | RegExp)[]): Locator {
    return texts.reduce((rows, hasText) => rows.filter({ hasText }), this.page.locator('tbody tr')).first();
  }

  press(name: string, within: Page | Locator = this.page): Promise<void> {
    return within.getByRole('button', { name, exact: true }).click();
  }

  /** Fills fields of the dialog by their labels. */
  async fill(fields: Readonly<Record<string, string>>): Promise<void> {
    for (const [label, text] of Object.entries(fields))
      await this.dialog.getByLabel(label, { exact: true }).last().fill(text);
  }

  /** Answers the confirmation with this title. @param typed the name that it asks for */
  async confirm(title: string, button: string, typed?: string): Promise<void> {
    const question = this.page.getByRole('dialog', { name: title });
    if (typed !== undefined) {
      expect(await question.getByRole('button', { name: button, exact: true }).isDisabled()).toBe(true);
      await question.getByLabel('to confirm').fill(typed);
    }
    await this.press(button, question);
  }

  /** Submits the editor of a row in a keyspace where the last write wins. */
  async overwrite(): Promise<void> {
    await this.press('Overwrite …');
    await this.press('Overwrite whatever is stored', this.dialog);
  }

  /** Checks what is on display with all default rules of axe-core, and that the page does not scroll sideways. */
  async expectAccessible(): Promise<void> {
    const { page } = this;
    await page.locator('.loading').first().waitFor({ state: 'detached' });
    // A script element would violate the policy of the page.
    if (await page.evaluate('globalThis.axe === undefined')) await page.evaluate(axe.source);
    const { violations } = await page.evaluate<axe.AxeResults>('axe.run({ resultTypes: ["violations"] })');
    const found = violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
    expect(found, page.url()).toEqual([]);
    expect(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'), page.url()).toBe(true);
  }
}

/**
 * Replaces the text of a code editor. It is cleared first: when Chromium replaces highlighted text by itself, it tries to
 * keep the colour in a `style` attribute, and logs that the policy of the page has prevented this.
 */
export async function replaceText(editor: Locator, text: string): Promise<void> {
  await editor.clear();
  await editor.fill(text);
}
