import theme from 'vitepress/theme';
import LanguageTabs from './LanguageTabs.vue';
import './style.css';

export default { extends: theme, enhanceApp: ({ app }) => app.component('LanguageTabs', LanguageTabs) };
