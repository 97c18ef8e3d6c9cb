import { enhanceAppWithTabs } from 'vitepress-plugin-tabs/client';
import theme from 'vitepress/theme';
import './style.css';

export default { extends: theme, enhanceApp: ({ app }) => enhanceAppWithTabs(app) };
