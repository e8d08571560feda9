/*
 * Adds status_script.js to the status page.
 */
#include "bin/hbmon/status/status_script.h"

#include "bin/hbmon/status/status_style.h"

#include "base/banned.h"

const char status_script[] = {
#embed "status_script.js"
	, 0
};

void status_script_add(struct buf *out)
{
	/* These replace the icons of the banner and the tab while the monitor does not answer. */
	buf_add_str(out, "<template>");
	status_style_add_icon(out, HEALTH_SUSPECT);
	status_style_add_favicon(out, HEALTH_SUSPECT);
	buf_addf(out, "</template><script>%s</script>", status_script);
}
